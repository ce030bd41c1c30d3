// The task that reads a block of a file. Only the type of the records needs a template.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "penstock/detail/codec/storable.hpp"
#include "penstock/detail/sources/record_batch.hpp"
#include "penstock/task.hpp"

namespace penstock::detail {

// The functions of the TaskEntry of a block that do not depend on the type. client/blocks/block_run.cpp defines them.
struct BlockStage {
  struct Input;
  struct Output;
  using Encode = void (*)(const Value& record, std::string& out);

  static std::shared_ptr<const void> bind(std::string_view constants, std::string& error);
  static void prepare(const void* bound);
  static void decode(Decoder& input, Value& value);
  static void run(const void* bound, Value& value, RecordBatch& batch, Encode encode_record);
  static void encode(const Value& value, std::string& output);
  // Runs as the stage that stands for the next function, and tells the dashboard what that function has done.
  static void tally(Value& value);
};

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
  // The later stages of the plan have no constants.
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
  if constexpr (is_storable<T>()) {
    static_cast<void>(sizeof(Anchor<&BlockTaskOf<T>::registered>));
    return &BlockTaskOf<T>::entry;
  } else {
    return nullptr;
  }
}

}  // namespace penstock::detail
