// Does the work of the nodes after scatter() on a worker, for the records of a block. block_run.cpp parses the records
// and passes them in one by one.
//
// Each node is represented by a *step* with an operation, such as calling a function or aggregating
// (runtime/nodes/block_step.hpp). The steps form a tree. A *part* is a range of records whose results return together,
// and a *section* has the results of one step for one part. block_plan.hpp has their format. To *fold* an element means
// to add it to a partial result, such as the sum for its key and window.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "client/blocks/block_plan.hpp"
#include "client/blocks/watermark_intervals.hpp"
#include "penstock/detail/block_function.hpp"
#include "penstock/detail/nodes/encoding_sink.hpp"
#include "penstock/detail/tasks/bound_plan.hpp"

namespace penstock::detail {

// Applies the operations of the steps to each record, and collects the sections of one part at a time. It knows only
// the operations, and not the nodes that have supplied the steps. It is not thread-safe.
//
// A record counts in all branches or in none, because the source reads it again if anything throws. Bytes can be taken
// back, but an aggregate cannot. So the aggregators get their elements only after all functions have returned. If a
// function of the runner throws BlockAggregator::PartLost, the open part is lost.
class StepRunner {
 public:
  using Encode = void (*)(const Value& value, std::string& out);
  // The figures of one stage, for the dashboard.
  struct Work {
    std::size_t calls = 0;
    std::chrono::nanoseconds time{};
  };

  // `stages` are those of the plan, and must outlive the runner. Throws Error if the plan is invalid, and
  // MissingSharedValue.
  StepRunner(const BlockPlan& plan, const std::vector<BoundPlan::Step>& stages, Encode encode_record);

  // Says that the next records are consecutive messages of one partition. Call it between two parts.
  void begin_run();
  // Returns false if a function has thrown. Then the record has left no trace.
  bool add(Value& record, std::uint64_t line);
  // Returns whether the part has so many values or partial results that the caller should end it.
  bool is_part_full() const { return values_ >= kMostValuesInPart || are_folds_full_; }
  // Appends the sections of the part.
  void end_part(std::string& out);

  // Returns the size of all results so far, before sinks compress them.
  std::size_t bytes() const { return bytes_; }
  // Returns the most partial results that one aggregator has had at a time.
  std::size_t most_partials() const { return most_partials_; }
  // Returns the figures of each stage.
  std::vector<Work> work() const;

 private:
  // A part returns at most about so many single values, because it enters the in-flight limit as a whole.
  static constexpr std::size_t kMostValuesInPart = 1024;

  // The state of one step. Its operation decides which of `function`, `aggregator`, `intervals` and `sink` it uses, if
  // any.
  struct Step {
    StepOperation operation = StepOperation::kPass;
    bool moves_argument = false;
    bool branches = false;
    // The steps that descend from this one follow it in steps_, up to before `end`.
    Step* end = nullptr;
    Step* entry = nullptr;        // Elements skip to this later step if they would only pass the present one.
    const Step* maker = nullptr;  // This step has made the input. It is null if the input is the record.
    const BoundPlan::Step* stage = nullptr;
    Owned<BlockFunction> function;
    Owned<BlockAggregator> aggregator;
    std::size_t window = 0;  // This is the number of an aggregate within its IntervalMaker.
    std::unique_ptr<IntervalMaker> intervals;
    SinkEncoder sink;

    std::uint64_t elements = 0;  // This count covers the whole block.
    std::uint64_t written = 0;   // So many of the elements are in finished sections.
    std::uint64_t filtered = 0;  // This count covers the open section.
    std::string bytes;           // This is the content of the open section.
    std::chrono::nanoseconds time{};

    // take_back() needs the number of the last record that has come here, and the figures before that record.
    std::uint64_t record = 0;
    std::uint64_t elements_before = 0;
    std::uint64_t filtered_before = 0;
    std::size_t bytes_before = 0;
  };
  // An element that waits for an aggregator, or an event time that waits for its IntervalMaker.
  struct Pending {
    Step* step;
    const Value* value;
    EventNanos time = kUntimed;
    std::size_t folds = 0;  // So many of the next entries have the event time of this one.
    std::size_t bytes = 0;  // The element has so many bytes in timed_.
  };

  // Makes the objects of the step and of its descendants, and sets their pointers.
  void link(Step& step, const Step* maker, IntervalMaker* intervals, const BlockPlan& plan);
  // visit() passes a value through a step and its descendants, and visit_after() only through the descendants.
  // `is_shared` means that no function may move from the value, because something else still needs it.
  void visit(Step* step, Value* value, bool is_shared);
  void visit_after(Step& step, Value& value, bool is_shared);
  Value* call(Step& step, Value* value, bool& is_shared);
  void expand(Step& step, Value& value, bool is_shared);
  void take_time(Step& step, Value& value, bool is_shared);
  void append(Step& step, const Value& value);
  void encode_input(const Step& step, const Value& value, std::string& out) const;

  // Gives the aggregators the elements that the present record has made.
  void fold_pending();
  void fold(const Pending& element, EventNanos time, const BlockAggregator::Place& place);
  // Undoes the counts and bytes of the present record. Throws PartLost if an element of that record was folded already.
  void take_back();
  // Ends the watermark interval (watermark_intervals.hpp) of `clock`, which is the step of an event_time(). With
  // `before_record`, the counts of the present record stay for the next interval.
  void end_interval(Step& clock, bool before_record = false);
  void write_sections(Step* first, const Step* end, std::string& out, bool before_record = false);

  const Encode encode_record_;
  std::vector<Step> steps_;
  std::uint64_t records_ = 0;
  std::size_t bytes_ = 0;
  std::size_t most_partials_ = 0;

  // These members describe the present record.
  SentLine line_ = 0;
  RecordValues made_;
  std::vector<Pending> pending_;
  std::string timed_;  // These are the encoded elements for watermark intervals.
  // call() copies a shared argument through this buffer.
  std::string copied_;
  // An aggregator or an interval has got an element of the record, so the record can no longer be taken back.
  bool has_folded_ = false;

  // These members describe the open part.
  std::size_t values_ = 0;
  std::size_t partials_ = 0;  // This counts the partial results of the watermark intervals that have ended.
  bool are_folds_full_ = false;
};

}  // namespace penstock::detail
