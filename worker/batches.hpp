// Runs several inputs of one plan as one task: a batch of futures' tasks, or a run of a stream's elements. That saves
// the cost of a message and a task for each short input.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "worker/plan.hpp"

namespace penstock::worker {

// The settings of a plan whose tasks are batches. The message Plan in cluster.proto explains `runs` and `longest_run`.
// In short, `runs` says that the inputs are a stream's elements, and a batch may end early after `longest_run` unless
// that is 0. Any batch ends after an input that has freed its resources.
struct BatchTerms {
  std::string last;  // the name of the plan's last stage
  bool runs = false;
  Duration longest_run{};
  bool keeps = false;  // the worker may store large results, as in RunnablePlan
};

class BatchResults;

// The batch that one thread runs. Another thread can skip cancelled inputs. It can also divide the batch if one input
// is slow, so that the finished results leave and the remaining inputs can run elsewhere. A mutex would cost more than
// a short function. So the other thread may take the results only while the running thread is in the user's function.
class RunningBatch {
 public:
  // The two parts into which divide() splits a batch with a slow input.
  struct Division {
    Result results;       // the results of the inputs that have finished
    std::string running;  // a TaskBatch with only the running input
  };

  // Prepares for a batch, of which these inputs are cancelled. Call it before each task of the thread.
  void reset(std::span<const std::uint32_t> skipped);
  // Calls `one`, the plan's function for a single input, for each input in `batch`. Returns their results together.
  Result run(const PlanFunction& one, const BatchTerms& terms, std::string_view batch);

  // ---- for one other thread at a time
  void skip(std::uint32_t input);
  // Takes the finished results out, and ends the batch early. run() then returns only the result of the input that runs
  // now. Returns nothing if none runs, or if there is no other.
  std::optional<Division> divide();
  // These functions return the number of inputs that have begun, and that of all inputs. Both are 0 before run().
  std::size_t begun() const { return begun_.load(std::memory_order_relaxed); }
  std::size_t size() const { return size_.load(std::memory_order_relaxed); }

 private:
  // The runner is the thread in run(), and the divider the one in divide(). Nobody is the owner during the user's
  // function.
  enum class Owner : std::uint8_t { kRunner, kNobody, kDivider };
  static constexpr std::size_t kBits = 64;

  bool is_skipped(std::size_t input) const;
  Result call(const PlanFunction& one, std::string_view input, BatchResults& results);

  std::atomic<Owner> owner_{Owner::kRunner};  // the thread that may use the next two members
  BatchResults* results_ = nullptr;
  std::string_view input_;
  std::atomic<std::size_t> begun_{0};
  std::atomic<std::size_t> size_{0};
  // It has one bit for each input, which is set if the input was cancelled.
  std::array<std::atomic<std::uint64_t>, proto_limits::kMostInBatch / kBits> skipped_{};
};

// Returns a function that takes a TaskBatch, calls `one` for each input, and returns a TaskBatchResult.
PlanFunction batched(PlanFunction one, BatchTerms terms);

}  // namespace penstock::worker
