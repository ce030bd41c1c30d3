// Counts how much of its input a source has emitted, for the progress bar of run().
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

namespace penstock {

// The unit of the numbers that Emitter::set_progress() gets.
enum class ProgressUnit : std::uint8_t { kElements, kBytes };

namespace detail {

// The progress of one source. One thread at a time writes it, and any thread reads it.
class SourceProgress {
 public:
  struct Figures {
    std::uint64_t at_start = 0;  // the part that earlier runs have done
    std::uint64_t done = 0;
    std::uint64_t total = 0;
    ProgressUnit unit = ProgressUnit::kElements;
  };

  void set(std::uint64_t done, std::uint64_t total, ProgressUnit unit) {
    set_done(done);
    total_.store(total, std::memory_order_relaxed);
    unit_.store(unit, std::memory_order_relaxed);
    if (at_start_.load(std::memory_order_relaxed) == kUnknown) at_start_ = done;
  }
  void set_done(std::uint64_t done) { done_.store(done, std::memory_order_relaxed); }

  // Returns nothing before the first set().
  std::optional<Figures> figures() const {
    if (at_start_ == kUnknown) return std::nullopt;
    return Figures{at_start_, done_, total_, unit_};
  }

 private:
  static constexpr std::uint64_t kUnknown = UINT64_MAX;

  std::atomic<std::uint64_t> at_start_{kUnknown};
  std::atomic<std::uint64_t> done_{0};
  std::atomic<std::uint64_t> total_{0};
  std::atomic<ProgressUnit> unit_{ProgressUnit::kElements};
};

}  // namespace detail
}  // namespace penstock
