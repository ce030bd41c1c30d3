// Helps the user to find an element that crashes a persisted program. Each restart continues from the same snapshot,
// reads that element again, and crashes again. This class notices the repetition, and counts how far each source gets.
// The snapshot coordinator then logs a warning such as "The last one got as far as element 17 of 'orders'".
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

namespace penstock::detail {

// Counts the runs that have begun at one snapshot without writing a further one.
//
// A small file beside the state file exists from persist() until the next snapshot is written or the graph is
// destroyed. After a crash, the next run maps it and counts the elements of each source there, so the count survives
// the next crash. This is only advice: if the file cannot be used, nothing else changes.
class CrashLoopDetector {
 public:
  static constexpr std::size_t kMostSources = 30;

  // The run has loaded the snapshot with the number `loaded`, and has written it again as the next one. If `state_file`
  // is empty, the detector does nothing.
  CrashLoopDetector(const std::string& state_file, std::uint64_t loaded);
  ~CrashLoopDetector();
  CrashLoopDetector(const CrashLoopDetector&) = delete;
  CrashLoopDetector& operator=(const CrashLoopDetector&) = delete;

  // Returns the number of runs in a row that have ended abruptly at this snapshot.
  std::uint64_t crashes() const { return before_.starts; }
  // Returns how many elements the last crashed run has got from this source, or 0 if that is not known.
  std::uint64_t emitted_before(std::size_t source) const { return source < kMostSources ? before_.emitted[source] : 0; }
  // Returns the counter for the elements of a source, or null unless the last run has crashed. The counter is valid
  // while this object exists.
  std::uint64_t* counter(std::size_t source) const {
    return mapped_ != nullptr && source < kMostSources ? &mapped_->emitted[source] : nullptr;
  }
  // Removes the file.
  void clear();

 private:
  // The content of the file: the snapshot from which the next run would start, the number of runs that have begun
  // there, and the elements of each source in the last run.
  struct Page {
    std::uint64_t snapshot = 0;
    std::uint64_t starts = 0;
    std::array<std::uint64_t, kMostSources> emitted = {};
  };

  // The path is empty if there is nothing to remove.
  std::string path_;
  // This is the content that the last run has left, or zeros if it was for another snapshot.
  Page before_;
  Page* mapped_ = nullptr;
};

}  // namespace penstock::detail
