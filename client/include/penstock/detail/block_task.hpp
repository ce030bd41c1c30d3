// Defines the task with which a worker parses a block of a file and applies the nodes after scatter() to its records. A
// worker can only run tasks that the program has registered, so BlockTaskOf<T> registers one for each type of record.
// scatter() gets it from block_entry<T>(). The work itself is in BlockStage, which is compiled only once.
//
// The plan of a block has a stage for each user function, so that the dashboard can show figures for each. But the
// first stage does all the work, and the later ones only report their figures.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "penstock/detail/codec/storable.hpp"
#include "penstock/detail/sources/record_batch.hpp"
#include "penstock/task.hpp"

namespace penstock::detail {

// The functions that a worker calls to run the task. bind() decodes the constants of the plan, and prepare() prepares
// the user functions in them. decode() turns the input into an Input, run() replaces that with an Output, and encode()
// writes the Output. client/blocks/block_run.cpp defines them.
struct BlockStage {
  struct Input;
  struct Output;
  using Encode = void (*)(const Value& record, std::string& out);

  static std::shared_ptr<const void> bind(std::string_view constants, std::string& error);
  static void prepare(const void* bound);
  static void decode(Decoder& input, Value& value);
  static void run(const void* bound, Value& value, RecordBatch& batch, Encode encode_record);
  static void encode(const Value& value, std::string& output);
  // Runs as each stage after the first. It reports the calls and the time of that stage's function, which run() has
  // measured.
  static void tally(Value& value);
};

// Encodes a value. All callers share one copy of this code, because it is never inlined.
template <class T>
[[gnu::noinline, gnu::visibility("hidden")]] void encode_out_of_line(const T& value, std::string& out) {
  penstock::encode(value, out);
}

// The registered task for blocks with records of type T.
template <class T>
struct [[gnu::visibility("hidden")]] BlockTaskOf : Registered<BlockTaskOf<T>>, BlockStage {
  using Argument = BlockStage;
  using Result = BlockStage;

  [[gnu::cold]] static std::string function(std::string_view /*constants*/) { return "block"; }
  static std::string signature() {
    return Signature::of([](Signature& out) { out.text("block").add<T>(); });
  }
  // Only the first stage of the plan has constants, so `bound` is null for the later ones.
  static void call(const void* bound, Value& value) {
    if (bound == nullptr) return tally(value);
    RecordBatchOf<T> batch;
    run(bound, value, batch,
        [](const Value& record, std::string& out) { detail::encode_out_of_line(record.get<T>(), out); });
  }
};

// Returns null if T has no encoding, because then no file has such records.
template <class T>
const TaskEntry* block_entry() {
  if constexpr (is_self_contained<T>()) {
    // Naming `registered` makes the compiler instantiate it, which registers the task when the program starts.
    static_cast<void>(sizeof(Anchor<&BlockTaskOf<T>::registered>));
    return &BlockTaskOf<T>::entry;
  } else {
    return nullptr;
  }
}

}  // namespace penstock::detail
