// Takes the bytes of Avro's binary encoding apart, and checks each length and index. All reading of Avro goes through it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "runtime/connectors/schemas/avro/schema.hpp"
#include "runtime/connectors/schemas/mismatch.hpp"

namespace penstock::schemas {

// The unread part of a message. Its functions throw Mismatch. A copy can read the same bytes again.
class AvroInput {
 public:
  explicit AvroInput(std::string_view bytes)
      : at_(bytes.data()), end_(bytes.data() + bytes.size()), items_left_(bytes.size() + kMostEmptyItems) {}

  std::string_view rest() const { return {at_, end_}; }

  // Reads an int or a long. Each byte has seven bits of it, and the lowest bit is the sign.
  [[gnu::always_inline]] std::int64_t number() {
    std::uint64_t bits = 0;
    for (unsigned shift = 0;; shift += 7) {
      if (at_ == end_) refuse(kEndsEarly);
      const auto byte = static_cast<unsigned char>(*at_++);
      if (shift == 63 && byte > 1) refuse("a number has more than 64 bits");
      bits |= std::uint64_t{byte & 0x7FU} << shift;
      if (byte < 0x80) return static_cast<std::int64_t>(bits >> 1U) ^ -static_cast<std::int64_t>(bits & 1U);
    }
  }
  std::string_view take(std::uint64_t size) {
    if (size > static_cast<std::size_t>(end_ - at_)) refuse(kEndsEarly);
    at_ += size;
    return {at_ - size, size};
  }
  // Reads a value of the type bytes, string or fixed. A negative length is too large for take().
  std::string_view bytes() { return take(static_cast<std::uint64_t>(number())); }
  std::string_view bytes(const AvroType& type) {
    return type.kind == AvroType::Kind::kFixed ? take(type.size) : bytes();
  }
  template <class Number>
  Number plain() {
    Number value = 0;
    std::memcpy(&value, take(sizeof value).data(), sizeof value);
    return value;
  }
  bool boolean() {
    const auto byte = plain<unsigned char>();
    if (byte > 1) refuse("a boolean is neither 0 nor 1");
    return byte == 1;
  }
  // Reads the index of a union's branch or an enum's symbol.
  std::size_t index(std::size_t choices) {
    const auto chosen = static_cast<std::uint64_t>(number());
    if (chosen >= choices) refuse("a union or an enum has no such index");
    return chosen;
  }

  // Returns a text of the schema that the result will repeat. Without a limit, a short message could so give a result of any size.
  std::string_view repeated(std::string_view text) {
    if ((repeated_bytes_ += text.size() + 1) > kMostRepeatedBytes)
      throw Mismatch{"its names add up to more than 64 MiB"};
    return text;
  }

  // Calls read_item(index) for each item of an array or a map, and returns their number.
  template <class Read>
  std::size_t each_item(const Read& read_item) {
    const Level level(*this);
    std::size_t index = 0;
    while (const std::size_t count = next_block()) {
      for (const std::size_t end = index + count; index < end; ++index) read_item(index);
    }
    return index;
  }

  [[gnu::always_inline]] void skip(const AvroType& type) {
    if (type.is_whole_number()) return static_cast<void>(number());
    if (type.kind == AvroType::Kind::kString) return static_cast<void>(bytes());
    skip_other(type);
  }
  // Bytes that are left show that the message has another schema than it says. A line end does not, because shells and editors add one.
  void expect_end() const {
    if (at_ != end_ && rest() != "\n") refuse("bytes follow its last field");
  }

  // Counts one level of nesting while it exists.
  class Level {
   public:
    explicit Level(AvroInput& in) : in_(in) {
      if (in.level_ >= kMostLevels) refuse("it has more than 200 levels");
      ++in.level_;
    }
    ~Level() { --in_.level_; }
    Level(const Level&) = delete;
    Level& operator=(const Level&) = delete;

   private:
    AvroInput& in_;
  };

  [[noreturn]] static void refuse(const char* why);

 private:
  static constexpr const char* kEndsEarly = "it ends within a value";
  // An item such as null takes no bytes, so a short message could announce any number of them.
  static constexpr std::size_t kMostEmptyItems = 65'536;
  static constexpr std::size_t kMostRepeatedBytes = std::size_t{64} << 20;

  std::size_t next_block();
  void skip_other(const AvroType& type);

  const char* at_;
  const char* end_;
  std::size_t items_left_;
  std::size_t repeated_bytes_ = 0;
  int level_ = 0;
};

// These append a value in Avro's binary encoding.
void append_number(std::int64_t number, std::string& out);
void append_bytes(std::string_view bytes, std::string& out);

}  // namespace penstock::schemas
