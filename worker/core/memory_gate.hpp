// Decides how many processes of one client fit into the memory of a worker. Pure: no I/O, no clock, no threads.
//
// Each process will probably become as large as the largest one so far. A process that loads a model does not have its
// final size yet, so the gate waits a little while that one grows.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

namespace penstock::worker {

// One object serves while further processes of one client wait for their start.
class MemoryGate {
 public:
  using TimePoint = std::chrono::steady_clock::time_point;

  // The processes have their size if the largest one has grown by less than kNoise in this time.
  static constexpr std::chrono::milliseconds kSteady{15};
  static constexpr std::uint64_t kNoise = std::uint64_t{1} << 20;
  // After this time, the gate assumes that growing processes have half of their size.
  static constexpr std::chrono::seconds kPatience{2};
  // After an answer, it need not be asked again for this long.
  static constexpr std::chrono::seconds kPause{1};

  struct Sample {
    std::uint64_t largest = 0;    // of the client's processes, in bytes
    std::uint64_t used = 0;       // by all of them
    std::uint64_t available = 0;  // to this worker, in addition
    std::uint64_t limit = 0;      // for all of them; 0 means unlimited
  };

  explicit MemoryGate(TimePoint now) : began_(now), due_(now) {}

  // Returns when it wants the next sample.
  TimePoint due() const { return due_; }

  // Returns how many processes fit, including those that run, or nothing if their size is not known yet.
  std::optional<std::uint64_t> room(const Sample& sample, TimePoint now) {
    const bool grows = peak_ == 0 || sample.largest >= peak_ + kNoise;
    peak_ = std::max({peak_, sample.largest, kNoise});
    due_ = now + (grows ? kSteady : kPause);
    if (grows && now - began_ < kPatience) return std::nullopt;
    // A tenth stays free for stored values and for other programs.
    std::uint64_t budget = sample.used + sample.available / 10 * 9;
    if (sample.limit > 0) budget = std::min(budget, sample.limit);
    return budget / (grows ? 2 * peak_ : peak_);
  }

 private:
  TimePoint began_;
  TimePoint due_;
  std::uint64_t peak_ = 0;
};

}  // namespace penstock::worker
