// Passes the records of a block through the steps of its plan (block_plan.hpp), on a worker.
//
// A record counts in all branches or in none, because the source reads it again if anything throws. Bytes can be taken back, but a
// fold cannot. So the folds get their elements only after all functions have returned.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "client/blocks/block_plan.hpp"
#include "client/blocks/epochs.hpp"
#include "penstock/detail/block_function.hpp"
#include "penstock/detail/nodes/encoding_sink.hpp"
#include "penstock/detail/tasks/bound_plan.hpp"

namespace penstock::detail {

// Not thread-safe. After it has thrown BlockFolder::Spoiled, the open part is lost.
class StepRunner {
 public:
  using Encode = void (*)(const Value& value, std::string& out);
  struct Work {
    std::size_t calls = 0;
    std::chrono::nanoseconds time{};
  };

  // `stages` are those of the plan, and must outlive it. Throws Error if the plan is invalid, and MissingSharedValue.
  StepRunner(const BlockPlan& plan, const std::vector<BoundPlan::Step>& stages, Encode encode_record);

  // Returns false if a function has thrown. Then the record has left no trace.
  bool add(Value& record, std::uint64_t line);
  bool is_part_full() const { return values_ >= kMostValuesInPart || are_folds_full_; }
  // Appends the sections of the part.
  void end_part(std::string& out);

  // The size of all results so far, before sinks compress them.
  std::size_t bytes() const { return bytes_; }
  // The most partial results that one fold has had at a time.
  std::size_t most_partials() const { return most_partials_; }
  // Of each stage.
  std::vector<Work> work() const;

 private:
  // A part enters the in-flight limit as a whole.
  static constexpr std::size_t kMostValuesInPart = 1024;

  struct Step {
    StepKind kind = StepKind::kPass;
    bool moves_argument = false;
    bool branches = false;
    Step* end = nullptr;
    Step* entry = nullptr;        // itself, or a later step if it only passes its elements on to that one
    const Step* maker = nullptr;  // of its input; null for the record
    const BoundPlan::Step* stage = nullptr;
    Owned<BlockFunction> function;
    Owned<BlockFolder> folder;
    std::size_t window = 0;  // of a fold, among those of its clock
    std::unique_ptr<EpochMaker> epochs;
    SinkEncoder sink;

    std::uint64_t elements = 0;  // of the whole block
    std::uint64_t written = 0;   // so many of them are in sections
    std::uint64_t filtered = 0;  // since the last section
    std::string bytes;           // of the open section
    std::chrono::nanoseconds time{};

    // The last record that has come here, and the figures before it.
    std::uint64_t record = 0;
    std::uint64_t elements_before = 0;
    std::uint64_t filtered_before = 0;
    std::size_t bytes_before = 0;
  };
  // An element that waits for a fold or a clock.
  struct Pending {
    Step* step;
    const Value* value;
    EventNanos time = kUntimed;
    std::size_t folds = 0;  // so many of the next entries belong to this one of a clock
    std::size_t bytes = 0;  // in timed_
  };

  void link(Step& step, const Step* maker, EpochMaker* epochs, const BlockPlan& plan);
  void visit(Step* step, Value* value, bool is_shared);
  void visit_after(Step& step, Value& value, bool is_shared);
  Value* call(Step& step, Value* value, bool& is_shared);
  void expand(Step& step, Value& value, bool is_shared);
  void take_time(Step& step, Value& value, bool is_shared);
  void append(Step& step, const Value& value);
  void encode_input(const Step& step, const Value& value, std::string& out) const;

  void fold_pending();
  void fold(const Pending& element, EventNanos time, const BlockFolder::Place& place);
  void take_back();
  // With `before_record`, the counts of the present record stay for the next epoch.
  void end_epoch(Step& clock, bool before_record = false);
  void write_sections(Step* first, const Step* end, std::string& out, bool before_record = false);

  const Encode encode_record_;
  std::vector<Step> steps_;
  std::uint64_t records_ = 0;
  std::size_t bytes_ = 0;
  std::size_t most_partials_ = 0;

  // Of the present record.
  SentLine line_ = 0;
  RecordValues made_;
  std::vector<Pending> pending_;
  std::string timed_;  // the encoded elements of clocks
  std::string copied_;
  bool has_folded_ = false;

  // Of the open part.
  std::size_t values_ = 0;
  std::size_t partials_ = 0;  // in epochs that have ended
  bool are_folds_full_ = false;
};

}  // namespace penstock::detail
