// Between scatter() and gather(), keyed_accumulate() runs the user's function on workers, but the client keeps the
// state of each key. One task for each element would be slow. So a task carries several keys, each with its state and
// its waiting elements, and returns the results and the new states. This file has that task and the format of its
// bytes:
//
//   input   for each key: its state, the number of its elements, and these elements
//   output  the worker's name, and for each key that has run: an item for each element, the new state, and the run time
//
// Numbers take 4 bytes. A text is its length and its bytes. An item is a text with the result, or an empty text and
// a text with an AccumulateItem. No value has an empty encoding.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "penstock/task.hpp"

namespace penstock::detail {

// After this time, the worker begins no further key, and the client sends the rest again.
inline constexpr std::chrono::milliseconds kLongestKeyedBatch{20};

// Appends numbers and texts to a string that it does not own. The tasks of keyed_process() use it too. A number has a
// fixed size, so that the length of a text can be filled in after the text.
class KeyedBatchWriter {
 public:
  explicit KeyedBatchWriter(std::string& out) : out_(out) {}

  void number(std::size_t number) {
    const std::uint32_t narrow = narrowed(number);
    out_.append(reinterpret_cast<const char*>(&narrow), sizeof narrow);
  }
  void text(std::string_view text) {
    number(text.size());
    out_.append(text);
  }
  // Writes a text with the bytes that append(out) adds. It writes nothing if that function throws.
  template <class Append>
  void text_of(const Append& append) {
    const std::size_t before = out_.size();
    number(0);
    try {
      append(out_);
    } catch (...) {
      out_.resize(before);
      throw;
    }
    const std::uint32_t size = narrowed(out_.size() - before - sizeof size);
    std::memcpy(&out_[before], &size, sizeof size);
  }
  // Writes the item for the exception that is being handled. It is a template so that only its users compile it.
  template <class Item = AccumulateItem>
  void failure() {
    number(0);
    text_of([](std::string& out) { penstock::encode(Item::failed(), out); });
  }

 private:
  // Clamping loses nothing, because a text of more than 4 GiB is too large to be sent anyway.
  static std::uint32_t narrowed(std::size_t number) {
    return static_cast<std::uint32_t>(std::min<std::size_t>(number, UINT32_MAX));
  }

  std::string& out_;
};

// Reads the numbers and texts of a KeyedBatchWriter without copying them. If the bytes end too early, the reader
// becomes invalid, and returns zeros and empty texts from then on.
class KeyedBatchReader {
 public:
  explicit KeyedBatchReader(std::string_view in) : in_(in) {}

  std::uint32_t number() {
    std::uint32_t number = 0;
    if (const std::string_view bytes = take(sizeof number); !bytes.empty())
      std::memcpy(&number, bytes.data(), sizeof number);
    return number;
  }
  std::string_view text() { return take(number()); }

  bool is_at_end() const { return in_.empty(); }
  bool is_valid() const { return is_valid_; }

 private:
  std::string_view take(std::size_t size) {
    if (size <= in_.size()) return std::exchange(in_, in_.substr(size)).substr(0, size);
    is_valid_ = false;
    return in_ = {};
  }

  std::string_view in_;
  bool is_valid_ = true;
};

// These two types let a task take and return bytes that no codec touches.
struct KeyedBatchInput {
  std::string_view bytes;
};
struct KeyedBatchOutput {
  std::string bytes;
};

// Runs the keys of a task one after the other, and times each. An exception of the function fails only its element. A
// state that cannot be decoded or encoded fails the whole task. F is the type of the function, S that of the state, and
// T that of the elements.
// With kReturnsState, the function returns a result besides the new state. With kWithState, each result is paired with
// the state. The static functions are those that a worker calls for each kind of task.
template <class F, class S, class T, bool kReturnsState, bool kWithState>
struct [[gnu::visibility("hidden")]] KeyedBatchTask
    : TaskType<KeyedBatchTask<F, S, T, kReturnsState, kWithState>, F, KeyedBatchInput, KeyedBatchOutput> {
  using Batch = AccumulateBatch<F, S, T, kReturnsState, kWithState>;

  static std::string signature() { return task_signature<F, S, T>("keyed" + signature_of<typename Batch::Out>()); }
  static auto bind(std::string_view constants, std::string& error) { return Bound<F>::from(constants, error); }
  static void prepare(const void* bound)
    requires kHasHandles<F>
  {
    prepare_handles<F>(bound);
  }
  static void decode(Decoder& input, Value& value) { input.take(input.left(), value.emplace<KeyedBatchInput>().bytes); }
  static void encode(const Value& value, std::string& output) { output += value.get<KeyedBatchOutput>().bytes; }

  static void call(const void* bound, Value& value) {
    using Clock = std::chrono::steady_clock;
    const F& function = static_cast<const Bound<F>*>(bound)->function.get();
    KeyedBatchReader in(value.get<KeyedBatchInput>().bytes);
    KeyedBatchOutput output;
    KeyedBatchWriter out(output.bytes);
    out.text(task_context().worker);
    Counts counts;
    const Clock::time_point begin = Clock::now();
    for (Clock::time_point now = begin; !in.is_at_end() && now - begin < kLongestKeyedBatch;) {
      run_key(function, in, out, counts);
      const Clock::time_point before = std::exchange(now, Clock::now());
      out.number(static_cast<std::size_t>(std::chrono::nanoseconds(now - before).count()));
    }
    note_batch(counts.elements, counts.failures);
    value.emplace<KeyedBatchOutput>(std::move(output));
  }

 private:
  struct Counts {
    std::size_t elements = 0;
    std::size_t failures = 0;
  };

  // Reads the state and the elements of one key, and writes an item for each element and then the new state.
  static void run_key(const F& function, KeyedBatchReader& in, KeyedBatchWriter& out, Counts& counts) {
    S state = S();
    Batch::decode_state(in.text(), state);
    for (std::uint32_t left = in.number(); left > 0 && in.is_valid(); --left) {
      const std::string_view bytes = in.text();
      ++counts.elements;
      try {
        auto element = detail::blank<T>();
        Batch::decode_element(bytes, element);
        out.text_of([&](std::string& result) { Batch::step(function, state, element, result); });
      } catch (...) {
        out.failure();
        ++counts.failures;
      }
    }
    if (!in.is_valid()) throw BadInput("the batch cannot be read");
    out.text_of([&](std::string& bytes) { penstock::encode(state, bytes); });
  }
};

// Returns the stage of a keyed_accumulate() with this function. It throws the same errors as accumulate_stage().
template <class S, class T, bool kReturnsState, bool kWithState, class F>
StageSpec keyed_batch_stage(const F& function) {
  using Task = KeyedBatchTask<std::decay_t<F>, S, T, kReturnsState, kWithState>;
  // This instantiates the variable that registers the task, so that workers can find it.
  (void)sizeof(Anchor<&Task::registered>);
  return {&Task::entry, Bound<std::decay_t<F>>::constants(function), uses_of_function(function)};
}

}  // namespace penstock::detail
