// How the elements of a range travel to the tasks of transform_reduce(): a reader in the client encodes consecutive
// elements, and a cursor in the task yields them one by one.
#pragma once

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <iterator>
#include <optional>
#include <ranges>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "penstock/detail/call_arguments.hpp"
#include "penstock/detail/reduction/plain_bytes.hpp"

namespace penstock::detail {

// Reads a range once, from its beginning.
class RangeReader {
 public:
  struct Elements {
    std::uint64_t count = 0;  // 0 at the end of the range
    std::size_t bytes = 0;    // of their encoding
  };

  RangeReader(const RangeReader&) = delete;
  RangeReader& operator=(const RangeReader&) = delete;
  // Takes the next `most` elements, or all that remain.
  virtual Elements read(std::uint64_t most) = 0;
  // Writes the encoding of the elements of the last read().
  virtual void write(char* out) const = 0;
  // The number of all elements, if the range knows it.
  std::optional<std::uint64_t> length() const { return length_; }

 protected:
  explicit RangeReader(std::optional<std::uint64_t> length) : length_(length) {}
  virtual ~RangeReader() = default;

 private:
  const std::optional<std::uint64_t> length_;
};

// Throws BadInput with the decoder's error, or because bytes are left.
[[noreturn]] void throw_bad_elements(const Decoder& in);

// Only the first index of a task travels.
template <class Index>
class IndexCursor {
 public:
  using Element = Index;
  explicit IndexCursor(Decoder& in) {
    if (!in.read(next_)) throw_bad_elements(in);
  }
  Index& next() { return current_ = next_++; }

 private:
  Index next_{};
  Index current_{};
};

template <class T>
class ValueCursor {
 public:
  using Element = T;
  explicit ValueCursor(Decoder& in) : in_(in) {}
  T& next() {
    // Decoding overwrites numbers and plain vectors completely, and a vector then needs no new memory.
    if constexpr (kIsPlainBytes<T> || kIsVectorOfPlain<T>) {
      if (!current_) current_.emplace();
    } else if constexpr (std::is_default_constructible_v<T>) {
      current_.emplace();
    } else {
      current_.emplace(detail::blank<T>());
    }
    if (!in_.read(*current_)) throw_bad_elements(in_);
    return *current_;
  }

 private:
  Decoder& in_;
  std::optional<T> current_;
};

template <class T>
struct TravellingElement : ArgumentType<T> {};
template <class Key, class Mapped>
struct TravellingElement<std::pair<const Key, Mapped>> {  // the element of a map
  using Type = std::pair<Key, Mapped>;
};

template <class Range>
concept IndexRange = kIs<std::remove_cv_t<Range>, std::ranges::iota_view> &&
                     std::integral<std::ranges::range_value_t<Range>> && std::ranges::sized_range<Range>;

template <class Range>
class ReaderOf final : public RangeReader {
  using Value = std::ranges::range_value_t<Range>;
  using Element = typename TravellingElement<Value>::Type;

 public:
  using Cursor = ValueCursor<Element>;
  explicit ReaderOf(Range& range)
      : RangeReader(length_of(range)), next_(std::ranges::begin(range)), end_(std::ranges::end(range)) {}

  Elements read(std::uint64_t most) override {
    bytes_.clear();
    std::uint64_t count = 0;
    for (; count < most && next_ != end_; ++next_, ++count) {
      append(*next_);
      // The other elements probably have a similar size, and a growing string would copy them again and again.
      constexpr std::size_t kMostReserved = std::size_t{32} << 20;
      if (count == 0 && bytes_.size() < kMostReserved / most) bytes_.reserve(bytes_.size() * most);
    }
    return {count, bytes_.size()};
  }
  void write(char* out) const override { bytes_.copy(out, bytes_.size()); }

 private:
  static std::optional<std::uint64_t> length_of([[maybe_unused]] Range& range) {
    if constexpr (std::ranges::sized_range<Range>) {
      return static_cast<std::uint64_t>(std::ranges::size(range));
    } else {
      return std::nullopt;
    }
  }
  void append(const Value& value) {
    if constexpr (kIsFuture<Value>) {
      penstock::encode(value.get(), bytes_);
    } else {
      penstock::encode<Element>(value, bytes_);
    }
  }

  std::ranges::iterator_t<Range> next_;
  const std::ranges::sentinel_t<Range> end_;
  std::string bytes_;
};

// The elements of such a range are written straight to the memory from which they are sent.
template <class Range>
concept PlainRange = std::ranges::contiguous_range<Range> && std::ranges::sized_range<Range> &&
                     kIsPlainOrVectorOfIt<std::ranges::range_value_t<Range>>;

template <PlainRange Range>
class ReaderOf<Range> final : public RangeReader {
  using Value = std::ranges::range_value_t<Range>;

 public:
  using Cursor = ValueCursor<Value>;
  explicit ReaderOf(Range& range)
      : RangeReader(std::ranges::size(range)), left_(std::ranges::data(range), std::ranges::size(range)) {}

  Elements read(std::uint64_t most) override {
    taken_ = left_.first(std::min<std::size_t>(most, left_.size()));
    left_ = left_.subspan(taken_.size());
    std::size_t size = 0;
    for_each_piece(taken_, [&](std::string_view piece) { size += piece.size(); });
    return {taken_.size(), size};
  }
  void write(char* out) const override {
    for_each_piece(taken_, [&](std::string_view piece) { out = std::copy_n(piece.data(), piece.size(), out); });
  }

 private:
  std::span<const Value> left_;
  std::span<const Value> taken_;
};

template <IndexRange Range>
class ReaderOf<Range> final : public RangeReader {
  using Index = std::ranges::range_value_t<Range>;

 public:
  using Cursor = IndexCursor<Index>;
  explicit ReaderOf(Range& range)
      : RangeReader(range.end() - range.begin() > 0 ? static_cast<std::uint64_t>(range.size()) : 0),
        first_(*range.begin()) {}

  Elements read(std::uint64_t most) override {
    const std::uint64_t count = std::min(most, *length() - done_);
    next_ = static_cast<Index>(static_cast<std::uint64_t>(first_) + std::exchange(done_, done_ + count));
    return {count, sizeof next_};
  }
  void write(char* out) const override { bytes_in_memory(&next_, 1).copy(out, sizeof next_); }

 private:
  const Index first_;
  Index next_{};
  std::uint64_t done_ = 0;
};

}  // namespace penstock::detail
