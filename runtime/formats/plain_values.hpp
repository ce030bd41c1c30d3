// Quick ways to read values in their *plain*, most usual spellings, such as -12, 3.25 and 2026-03-04T10:20:30Z. The
// readers of CSV, JSON and Parquet try them first. A result of false is no error: the caller then gives the text to
// read_cell() (cells.hpp), which knows all spellings. A time is returned in *ticks*, the unit of its member.
#pragma once

#include <array>
#include <bit>
#include <chrono>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>

#include "runtime/formats/spelling.hpp"

namespace penstock::detail {

// The functions of this file may read this number of bytes after a text, so callers must pad their buffers. The
// functions can then copy a fixed size, which avoids branches that the processor cannot predict.
inline constexpr std::size_t kPlainPadding = 15;

// Stores a text of at most kPlainPadding bytes. Such a string needs no memory of its own, so its constructor does not
// throw.
[[gnu::flatten]] inline void store_short_text(std::string_view text, std::string* member) {
  std::destroy_at(member);
  std::construct_at(member, text.data(), kPlainPadding)->erase(text.size());
}

// Stores the text in the std::string at `to`.
inline void store_plain_text(std::string_view text, void* to) {
  auto* const member = static_cast<std::string*>(to);
  if (text.size() <= kPlainPadding) return store_short_text(text, member);
  member->clear();
  member->append(text);  // faster than assign()
}

// Checks and converts up to eight digits at once. Each byte of a 64-bit word holds one character, as the value of its
// digit. A shorter text gets leading zeros.
class DigitWord {
 public:
  explicit DigitWord(std::string_view text) {
    std::memcpy(&word_, text.data(), sizeof word_);
    word_ = (word_ ^ kEach * '0') << 8 * (sizeof word_ - text.size());
  }

  bool has_only_digits() const { return others() == 0; }
  // If the first character that is no digit is a point, this removes it and returns the number of characters after it.
  // Otherwise it returns 0.
  std::size_t remove_point() {
    if (has_only_digits()) return 0;
    const int shift = std::countr_zero(others()) - 7;  // the first bit of that character
    if ((word_ >> shift & 0xFF) != ('.' ^ '0')) return 0;
    const std::uint64_t before = (std::uint64_t{1} << shift) - 1;
    // The digits before the point move up by one byte, over the point.
    word_ = (word_ & ~before << 8) | (word_ & before) << 8;
    return static_cast<std::size_t>(7 - shift / 8);
  }
  // Returns the number, by joining neighbours to numbers of two, four and eight digits.
  std::int64_t value() const {
    const std::uint64_t twos = (word_ * 10 + (word_ >> 8)) & 0x00FF'00FF'00FF'00FF;
    const std::uint64_t fours = (twos * 100 + (twos >> 16)) & 0x0000'FFFF'0000'FFFF;
    return static_cast<std::uint32_t>(fours * 10'000 + (fours >> 32));
  }

 private:
  static constexpr std::uint64_t kEach = 0x0101'0101'0101'0101;

  // Returns the top bit of each byte that is no digit.
  std::uint64_t others() const { return ((word_ + kEach * (0x80 - 10)) | word_) & kEach * 0x80; }

  std::uint64_t word_ = 0;
};

// Reads up to 18 digits, which always fit. The first piece is the short one, so all later pieces have eight digits.
inline bool read_plain_digits(std::string_view text, std::int64_t& value) {
  if (text.empty() || text.size() > 18) return false;
  value = 0;
  for (std::size_t size = (text.size() - 1) % 8 + 1; !text.empty(); size = 8) {
    const DigitWord digits({text.data(), size});
    if (!digits.has_only_digits()) return false;
    value = value * 100'000'000 + digits.value();
    text.remove_prefix(size);
  }
  return true;
}

inline bool read_plain_integer(std::string_view text, std::int64_t& value) {
  const int signs = text.starts_with('-') ? 1 : 0;
  text.remove_prefix(static_cast<std::size_t>(signs));
  if (!read_plain_digits(text, value)) return false;
  value *= 1 - 2 * signs;
  return true;
}

// Reads a number of up to eight characters after its sign. The digits and the power of ten are exact, so their quotient
// is rounded only once. `has_points` says that the point is known to be the decimal mark. Without it, only integers are
// read.
inline bool read_short_double(std::string_view text, bool has_points, double& value) {
  static constexpr std::array<double, 16> kDivisors{1,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,
                                                    -1, -1e1, -1e2, -1e3, -1e4, -1e5, -1e6, -1e7};
  if (text.empty()) return false;
  const auto signs = static_cast<std::size_t>(text.front() == '-');
  text.remove_prefix(signs);
  if (text.empty() || text.size() > 8 || text.back() == '.') return false;
  DigitWord digits(text);
  const std::size_t places = has_points ? digits.remove_point() : 0;
  value = static_cast<double>(digits.value()) / kDivisors[8 * signs + places];
  return digits.has_only_digits();
}

// Whether the member is a time point with 64 bits, which the following functions need.
inline bool is_plain_time(const Shape& shape) {
  return shape.kind == Shape::Kind::kTime && shape.size == sizeof(std::int64_t);
}

// Converts a time that counts the option time_unit since 1970. It refuses a time before February 1970, because that
// suggests a wrong unit, which the general code looks for.
inline bool read_plain_count(std::int64_t count, const Shape& shape, const Spelling& spelling, std::int64_t& ticks) {
  std::int64_t nanoseconds = 0;
  if (__builtin_mul_overflow(count, spelling.time_unit.count(), &nanoseconds) ||
      std::chrono::nanoseconds(nanoseconds) < std::chrono::days(31))
    return false;
  ticks = spelling.time_unit.count() == shape.count ? count : nanoseconds / shape.count;
  return true;
}

inline bool read_two_digits(const char* text, std::int64_t& value) {
  const auto tens = static_cast<unsigned char>(text[0] - '0');
  const auto ones = static_cast<unsigned char>(text[1] - '0');
  value = tens * 10 + ones;
  return tens <= 9 && ones <= 9;
}

// Reads "10:20:30" and an optional fraction.
inline bool read_plain_clock(std::string_view text, std::int64_t& nanoseconds) {
  if (text.size() < 8 || text.size() > 18 || text[2] != ':' || text[5] != ':') return false;
  std::int64_t hour = 0, minute = 0, second = 0, fraction = 0;
  if (!read_two_digits(&text[0], hour) || !read_two_digits(&text[3], minute) || !read_two_digits(&text[6], second) ||
      hour > 23 || minute > 59 || second > 59)
    return false;
  if (text.size() > 8) {
    if (text[8] != '.' || !read_plain_digits(text.substr(9), fraction)) return false;
    for (std::size_t size = text.size(); size < 18; ++size) fraction *= 10;
  }
  nanoseconds = ((hour * 60 + minute) * 60 + second) * std::nano::den + fraction;
  return true;
}

// Reads a number in the option time_unit, or ISO 8601 in UTC.
inline bool read_plain_time(std::string_view text, const Shape& shape, const Spelling& spelling, std::int64_t& ticks) {
  namespace chrono = std::chrono;
  if (text.size() < 10 || text[4] != '-')
    return read_plain_digits(text, ticks) && read_plain_count(ticks, shape, spelling, ticks);
  const bool names_utc = text.size() > 10 && text.back() == 'Z';
  if (names_utc) text.remove_suffix(1);
  static const absl::TimeZone utc = absl::UTCTimeZone();
  if (spelling.time_format || (!names_utc && spelling.time_zone != utc)) return false;
  std::int64_t century = 0, year = 0, month = 0, day = 0, clock = 0;
  if (text[7] != '-' || !read_two_digits(&text[0], century) || !read_two_digits(&text[2], year) ||
      !read_two_digits(&text[5], month) || !read_two_digits(&text[8], day))
    return false;
  if (text.size() > 10 && ((text[10] != 'T' && text[10] != ' ') || !read_plain_clock(text.substr(11), clock)))
    return false;
  year += 100 * century;
  const auto date = chrono::year(static_cast<int>(year)) / static_cast<int>(month) / static_cast<int>(day);
  if (year < 1970 || year > 2261 || !date.ok()) return false;  // the nanoseconds must be positive, and fit
  const std::int64_t nanoseconds = chrono::nanoseconds(chrono::sys_days(date).time_since_epoch()).count() + clock;
  // A division by a constant is much faster, so the usual ticks have their own cases.
  ticks = shape.count == std::nano::den ? nanoseconds / std::nano::den
          : shape.count == 1'000'000    ? nanoseconds / 1'000'000
                                        : nanoseconds / shape.count;
  return true;
}

}  // namespace penstock::detail
