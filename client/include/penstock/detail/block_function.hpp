// When a worker reads a block of a file, it should also do the work of flatten() and look_up(). Otherwise each element
// would have to return to the client for these nodes. A BlockFunction does that work on the worker. For example, the
// one of flatten() turns the element {1, 2} into the elements 1 and 2. StepRunner (client/blocks/step_runner.hpp) calls
// it.
//
// A *step* stands for one node in the task of a block. SentTable makes the step of look_up() in the client.
#pragma once

#include <cstddef>
#include <memory>
#include <ranges>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "penstock/codec.hpp"
#include "penstock/detail/nodes/offload.hpp"
#include "penstock/detail/owned.hpp"
#include "penstock/detail/tasks/value.hpp"

namespace penstock::detail {

class TaskPort;

// Stores the values that the steps have made of one record of the file. They keep their addresses until clear(), and
// the next record reuses their memory.
class RecordValues {
 public:
  Value& add() {
    if (size_ == all_.size()) grow();
    return *all_[size_++];
  }
  Value& operator[](std::size_t index) { return *all_[index]; }
  std::size_t size() const { return size_; }
  void clear() {
    while (size_ > 0) all_[--size_]->reset();
  }

 private:
  void grow();

  std::vector<Owned<Value>> all_;
  std::size_t size_ = 0;
};

// Makes any number of elements from one element, on a worker. It has no state. A value is called shared if nothing may
// move from it, because another branch or its owner still needs it.
class BlockFunction {
 public:
  // Returns null if the bytes are invalid.
  using Make = Owned<BlockFunction> (*)(Decoder& in);

  virtual ~BlockFunction() = default;
  // Appends the elements that it makes of `element` to `results`. These may point into `element`, which must outlive
  // them. `is_shared` says whether `element` is shared, and the return value says whether the results are.
  virtual bool apply(Value& element, bool is_shared, RecordValues& results) const = 0;
  // Appends the encoding of one result of apply() to `out`.
  virtual void encode(const Value& result, std::string& out) const = 0;
};

// The BlockFunction of flatten() for ranges of type T. Its results refer to the items where that is possible.
template <class T>
class [[gnu::visibility("hidden")]] ItemsOf final : public BlockFunction {
  using Item = std::ranges::range_value_t<T>;
  using Reference = std::ranges::range_reference_t<T>;

 public:
  static Owned<BlockFunction> make(Decoder& /*in*/) { return Owned<BlockFunction>(new ItemsOf()); }

  bool apply(Value& element, bool is_shared, RecordValues& results) const override {
    constexpr bool kIsConst = std::is_same_v<Reference, const Item&>;
    for (auto&& item : element.get<T>()) {
      if constexpr (std::ranges::forward_range<T> && (kIsConst || std::is_same_v<Reference, Item&>)) {
        results.add().refer_to(std::addressof(item));
      } else {
        results.add().emplace<Item>(std::forward<Reference>(item));
      }
    }
    // Nothing may move from const items, or from the items of a view, which belong to another object.
    return is_shared || kIsConst || std::ranges::view<T>;
  }
  void encode(const Value& result, std::string& out) const override { penstock::encode(result.get<Item>(), out); }
};

// The node of look_up() on a distributed stream inherits from this class, which makes the node's step. It broadcasts
// the rows of a finished table once, and keeps them on the workers for as long as the node or one of its steps exists.
class SentTable : public Offload {
 public:
  // A table with more bytes of encoded rows is not sent, and the client then looks the elements up.
  static constexpr std::size_t kMostBytes = std::size_t{256} << 20;

  std::unique_ptr<BlockStep> make_step(PlanContext& context) final;

  // Returns whether no row can change any more, and no element waits.
  virtual bool is_finished() const = 0;

 protected:
  ~SentTable() = default;

 private:
  // Appends a BlockFunction::Make and its bytes, or returns false. The table must be finished.
  bool describe(TaskPort& port, std::string& out);
  // Encodes the function and the rows. The name of the broadcast rows will follow `function`. Returns false if either
  // cannot be sent.
  virtual bool encode_table(std::string& function, std::string& rows) const = 0;

  // describe() calls encode_table() only once, even if that call fails.
  bool is_tried_ = false;
  std::string description_;
  // The workers can get the rows for as long as this handle exists.
  std::shared_ptr<const void> broadcast_;
};

}  // namespace penstock::detail
