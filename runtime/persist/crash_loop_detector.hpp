// Notices that a program crashes again and again at one snapshot, and finds out at which element.
//
// A small file beside the state file exists from persist() until the next snapshot is written or the graph is destroyed. After a
// crash, the next run maps it and counts the elements of each source there, so the count survives the next crash. This is only
// advice: if the file cannot be used, nothing else changes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

namespace penstock::detail {

class CrashLoopDetector {
 public:
  static constexpr std::size_t kMostSources = 30;

  // The run has loaded the snapshot with the number `loaded`, and has written it again as the next one.
  CrashLoopDetector(const std::string& state_file, std::uint64_t loaded);
  ~CrashLoopDetector();
  CrashLoopDetector(const CrashLoopDetector&) = delete;
  CrashLoopDetector& operator=(const CrashLoopDetector&) = delete;

  // The number of runs in a row that have ended abruptly at this snapshot.
  std::uint64_t crashes() const { return before_.starts; }
  // How many elements the last of them has got from this source. 0 if that is not known.
  std::uint64_t emitted_before(std::size_t source) const { return source < kMostSources ? before_.emitted[source] : 0; }
  // Null unless the elements are to be counted. It is valid while this object exists.
  std::uint64_t* counter(std::size_t source) const {
    return mapped_ != nullptr && source < kMostSources ? &mapped_->emitted[source] : nullptr;
  }
  // Removes the file.
  void clear();

 private:
  struct Page {
    std::uint64_t snapshot = 0;
    std::uint64_t starts = 0;
    std::array<std::uint64_t, kMostSources> emitted = {};
  };

  std::string path_;  // empty if there is nothing to remove
  Page before_;
  Page* mapped_ = nullptr;
};

}  // namespace penstock::detail
