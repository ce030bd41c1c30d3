// The node of *rolled output*, which divides rows among many files by a pattern such as "out/shop={key}/%F.csv"
// (penstock/formats/rolled.hpp). RolledSink calls the functions of rolled_by() to find the *label* of each row, which
// is its time and its keys. It leaves the rest to RolledOutput, which is no template and is compiled only once.
#pragma once

#include <bit>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "penstock/detail/formats/record_file.hpp"
#include "penstock/detail/formats/rolled_format.hpp"
#include "penstock/detail/formats/shape.hpp"

namespace penstock {
struct RollOptions;
}

namespace penstock::detail {

struct RowLabel;

// A member of the row that is its time or one of its keys. `add` puts the value of that member into a label.
struct LabelMember {
  std::ptrdiff_t offset = 0;
  void (*add)(RowLabel& label, const void* member) = nullptr;
};

// Describes the files that a sink writes: their pattern, their format, and whether rows have a time and keys.
struct RolledTarget {
  std::string pattern;
  RolledFormat format;
  bool is_whole_file = false;  // the sink writes one file, and the pattern is a plain path
  bool has_time = false;
  std::size_t keys = 0;
  // Workers find the file of a row by these members. An argument of rolled_by() that is a function is not sent, because
  // it may use the state of the program. Then only the client can find the files.
  std::vector<LabelMember> members = {};
  // Without this, a single object replaces only one that an earlier run with the same state has written.
  bool may_replace = true;
};

// Says to which file a row belongs.
struct RowLabel {
  template <class V>
  void add(const V& value) {
    if constexpr (SystemTime<V>) {
      seconds = std::chrono::floor<std::chrono::seconds>(value).time_since_epoch().count();
    } else if constexpr (std::is_convertible_v<const V&, std::string_view>) {
      add_text(value);
    } else {
      static_assert(kIsCell<V>,
                    "rolled_by() needs a time point of system_clock, or a key such as a string or a number");
      add_cell(shape_of<V, ShapeUse::kWrite>(), std::addressof(value));
    }
  }
  void add_text(std::string_view key);
  void add_cell(const Shape& shape, const void* key);

  std::int64_t seconds = 0;  // the time of the row, since 1970
  std::string keys;          // each is encoded for a path, and ends with a slash
};

// Does the work of a RolledSink. The sink forwards receive() to write(), end_now() to end(), and its other calls to the
// functions of the same names. NodeBase and EncodingSink explain those. runtime/formats/rolled/output.cpp implements
// this class.
class RolledOutput {
 public:
  static RolledOutput* make(NodeBase& node, const RolledTarget& target, const RollOptions& options);
  virtual ~RolledOutput() = default;

  virtual void write(const void* row, const RowLabel& label, Delivery& delivery) = 0;
  virtual bool describe_encoder(std::string& out) = 0;
  virtual bool wants_large_blocks() const = 0;
  virtual void write_encoded(std::string_view runs, Delivery& delivery) = 0;
  virtual void on_watermark(EventNanos watermark) = 0;
  virtual void end(Delivery& delivery) = 0;
  virtual void before_exit(Delivery& delivery) = 0;
  virtual void saves(SavedState& saved) = 0;
  virtual void dismantle() = 0;
  virtual NodeBase::Holdup holdup() const = 0;
};

// Returns the format for lines of text, which are compressed if the path asks for it. Throws Error for options that
// only a single file has.
RolledFormat rolled_lines(const RecordFile::Setup& setup);
// Returns the target for a single file of lines if that is an object, to which a RecordFile cannot append.
std::optional<RolledTarget> single_object_of(const RecordFile::Setup& setup);

// `By` are the members or functions that the user has given to rolled_by() and by().
template <class T, class... By>
class RolledSink final : public Operator<RolledSink<T, By...>, T, Nothing>, public EncodingSink {
  static_assert((std::is_invocable_v<By&, const T&> && ...),
                "rolled_by() and by() need a member or a function of the row");
  // The number of arguments that give a time point. All others are keys.
  static constexpr std::size_t kTimes =
      (0U + ... + (SystemTime<std::remove_cvref_t<std::invoke_result_t<By&, const T&>>> ? 1U : 0U));
  static_assert(kTimes <= 1, "rolled output has one time. Convert the other one to a string or a year_month_day");

 public:
  RolledSink(const NodeContext& context, RolledTarget target, const RollOptions& options, std::tuple<By...> by)
      : Operator<RolledSink, T, Nothing>(context, target.format.kind, kConsumingNode), by_(std::move(by)) {
    target.has_time = kTimes > 0;
    target.keys = sizeof...(By) - kTimes;
    std::apply([&](const By&... each) { (note_member(each, target), ...); }, by_);
    output_.reset(RolledOutput::make(*this, target, options));
  }

  void receive(const T& row, Delivery& delivery) {
    label_.keys.clear();
    std::apply([&](By&... by) { (label_.add(std::invoke(by, row)), ...); }, by_);
    output_->write(std::addressof(row), label_, delivery);
  }

  bool describe_encoder(std::string& out) override { return output_->describe_encoder(out); }
  bool wants_large_blocks() const override { return output_->wants_large_blocks(); }
  void write_encoded(std::string_view runs, Delivery& delivery) override { output_->write_encoded(runs, delivery); }

  // The timers and the results of the writing thread need a loop.
  void start() override { this->need_loop({}); }
  EventNanos on_watermark(EventNanos watermark, Delivery& /*delivery*/) override {
    output_->on_watermark(watermark);
    return watermark;
  }
  void end_now(Delivery& delivery) override { output_->end(delivery); }
  void before_exit(Delivery& delivery) override { output_->before_exit(delivery); }
  void saves(SavedState& saved) override { output_->saves(saved); }
  void dismantle() override { output_->dismantle(); }
  NodeBase::Holdup holdup() const override { return output_->holdup(); }

 private:
  // Adds an argument of rolled_by() to target.members if it is a pointer to a data member. Ignores any other argument.
  template <class F>
  static void note_member(const F& /*function*/, RolledTarget& /*target*/) {}
  template <class M, class Owner>
    requires(std::is_object_v<M> && std::is_same_v<Owner, T>)
  static void note_member(M Owner::*const& pointer, RolledTarget& target) {
    target.members.push_back({std::bit_cast<std::ptrdiff_t>(pointer),
                              [](RowLabel& label, const void* member) { label.add(*static_cast<const M*>(member)); }});
  }

  std::tuple<By...> by_;
  RowLabel label_;
  Owned<RolledOutput> output_;
};

}  // namespace penstock::detail
