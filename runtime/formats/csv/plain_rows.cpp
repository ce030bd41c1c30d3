// Finds the cells of many ordinary CSV rows at once, which is the fast path of from_csv().
//
// The scan takes the text in *steps* of 64 bytes. For each special character, it makes a mask with one bit per byte.
// Operations on these masks give the ends of the cells, and the *stops*: bytes that a plain row cannot have. The scan
// records the ends before the first stop, and checks each row at its line end.
#include "runtime/formats/csv/plain_rows.hpp"

#ifdef __SSE2__
#include <emmintrin.h>
#endif

#include <algorithm>
#include <bit>
#include <cstring>

namespace penstock::detail {
namespace {

using ByteMask = std::uint64_t;  // one bit for each of the 64 bytes that one step scans
constexpr std::size_t kBytesOfStep = 64;
// These two constants limit one call of split(), and so the size of its table of offsets.
constexpr std::size_t kMostScannedBytes = std::size_t{256} << 10;
constexpr std::size_t kMostScannedCells = 16'384;

// Finds a byte among 64 bytes with ordinary arithmetic. VectorBytes does that with SSE2.
struct PortableBytes {
  static ByteMask find(const char* bytes, int wanted) {
    constexpr std::uint64_t kEach = 0x0101'0101'0101'0101;
    constexpr std::uint64_t kLow = kEach * 0x7F;
    constexpr std::uint64_t kGather = 0x0102'0408'1020'4080;  // moves the low bits of all bytes into the last one
    ByteMask found = 0;
    for (std::size_t at = 0; at < kBytesOfStep; at += 8) {
      std::uint64_t word = 0;
      std::memcpy(&word, bytes + at, sizeof word);
      // The wanted bytes become zero. `zeros` then gets the low bit of each zero byte, without carries between bytes.
      word ^= kEach * static_cast<unsigned char>(wanted);
      const std::uint64_t zeros = ~(((word & kLow) + kLow) | word | kLow) >> 7;
      found |= zeros * kGather >> 56 << at;
    }
    return found;
  }
};

#ifdef __SSE2__
struct VectorBytes {
  static ByteMask find(const char* bytes, int wanted) {
    const auto part = [bytes, all = _mm_set1_epi8(static_cast<char>(wanted))](int at) {
      __m128i some;
      std::memcpy(&some, bytes + at, sizeof some);
      return ByteMask{static_cast<unsigned>(_mm_movemask_epi8(_mm_cmpeq_epi8(some, all)))} << at;
    };
    return part(0) | part(16) | part(32) | part(48);
  }
};
#else
using VectorBytes = PortableBytes;
#endif

// Tracks which bytes are between quotes, from one step of 64 bytes to the next.
class QuoteTracker {
 public:
  // Removes the separators in quotes from `ends`. Returns the bytes that make a row unusual.
  ByteMask step(ByteMask quotes, ByteMask line_ends, ByteMask& ends) {
    ByteMask unusual = 0;
    if ((quotes | was_inside_ | has_closed_) != 0) {
      ByteMask inside = quotes ^ was_inside_;  // becomes the parity of the quotes up to each byte
      for (unsigned shift = 1; shift < kBytesOfStep; shift *= 2) inside ^= inside << shift;
      ends &= ~inside;
      const ByteMask closing = quotes & ~inside;
      const ByteMask after_closing = closing << 1 | has_closed_;
      const ByteMask may_open = ends << 1 | has_ended_ | after_closing;
      // A row is unusual if it has a line end in quotes, a quote that opens in the middle of a cell, or text after a
      // closing quote.
      unusual = (line_ends & inside) | (quotes & inside & ~may_open) | (after_closing & ~(ends | quotes));
      pairs_ |= after_closing & quotes;
      was_inside_ = inside >> 63;
      has_closed_ = closing >> 63;
    }
    has_ended_ = ends >> 63;
    return unusual;
  }
  bool has_pairs() const { return pairs_ != 0; }

 private:
  ByteMask pairs_ = 0;  // not 0 once a doubled quote has occurred
  // These three masks are 0 or 1, and describe the last byte of the previous step.
  ByteMask was_inside_ = 0;  // it was between quotes
  ByteMask has_closed_ = 0;  // it was a closing quote
  ByteMask has_ended_ = 1;   // it has ended a cell, or the text begins
};

// Returns false for a row that the general code must see. It may be empty or a comment, or begins with a space, Ctrl-Z
// or a byte order mark.
[[gnu::always_inline]] inline bool begins_plainly(std::string_view row, const CsvDialect& dialect) {
  if (row.empty() || row[0] == dialect.comment) return false;
  const auto is_content = [&dialect](char c) {
    return c != ' ' && c != '\t' && c != dialect.quote && static_cast<unsigned char>(c) != dialect.separator;
  };
  const char first = row[0];
  // The usual row begins with a digit or a letter. \xEF begins a byte order mark.
  if (first > '/' && first != '\xEF' && is_content(first)) return true;
  const bool is_blank = (first == ' ' || first == '\t') && first != dialect.separator;
  return !is_blank && first != '#' && first != kCtrlZ && first != '\xEF' && !row.starts_with("//") &&
         std::ranges::any_of(row, is_content);
}

}  // namespace

CsvScan& csv_scan() {
  static CsvScan scan = CsvScan::kVector;
  return scan;
}

// Fills starts_, and returns the number of plain rows. It gives up as soon as a row has too many cells.
template <class Bytes>
std::size_t PlainRows::scan(std::string_view text, const CsvDialect dialect, const Limits limits) {
  std::uint32_t* row = starts_.data();  // the first entry of the present row
  std::uint32_t* last = row;            // the entry that was written last
  std::size_t rows = 0;
  *row = 0;
  QuoteTracker quotes;
  for (std::size_t step = 0; step < text.size() && last < row + limits.columns; step += kBytesOfStep) {
    const auto find = [bytes = text.data() + step](int wanted) {
      return wanted == CsvDialect::kNone || wanted == CsvDialect::kOneColumn ? 0 : Bytes::find(bytes, wanted);
    };
    const ByteMask line_ends = find('\n') | find('\r');
    ByteMask ends = find(dialect.separator) | line_ends;
    ByteMask stops = quotes.step(find(dialect.quote), line_ends, ends) | find(dialect.escape);
    has_pairs_ = quotes.has_pairs();
    // The bytes after the text are stops too.
    if (text.size() - step < kBytesOfStep) stops |= ~ByteMask{0} << (text.size() - step);
    // Visits each end of a cell that is before the first stop. `(stops - 1) & ~stops` has the bits below that stop.
    for (ends &= (stops - 1) & ~stops; ends != 0; ends &= ends - 1) {
      const auto bit = static_cast<std::size_t>(std::countr_zero(ends));
      const std::size_t end = step + bit;
      *++last = static_cast<std::uint32_t>(end + 1);
      if ((line_ends >> bit & 1) == 0) continue;
      const std::string_view line(text.data() + *row, end - *row);
      // The \n of \r\n looks like an empty line, but only moves the start of the next row.
      const bool completes_line_end = line.empty() && end > 0 && text[end] == '\n' && text[end - 1] == '\r';
      if (!completes_line_end) {
        if (last != row + limits.columns || line.size() >= limits.row_bytes || !begins_plainly(line, dialect))
          return rows;
        if (++rows == limits.rows) return rows;
        row = last + 1;
      }
      last = row;
      *row = static_cast<std::uint32_t>(end + 1);
    }
    if (stops != 0) break;
  }
  return rows;
}

std::size_t PlainRows::split(std::string_view text, const CsvDialect& dialect, const Limits& limits) {
  // The separator can equal the quote, because a first line such as "sep=;" may name any character.
  if (csv_scan() == CsvScan::kNone || dialect.separator == dialect.quote) return 0;
  text = text.substr(0, kMostScannedBytes);
  text_ = text.data();
  stride_ = limits.columns + 1;
  Limits own = limits;
  if (own.rows * stride_ > kMostScannedCells) own.rows = kMostScannedCells / stride_ + 1;
  // A plain row has more bytes than cells, so a small file needs few entries.
  own.rows = std::min(own.rows, text.size() / stride_ + 1);
  // One step may write an entry for each of its bytes before scan() notices that a row has too many cells.
  starts_.resize(std::max(starts_.size(), own.rows * stride_ + kBytesOfStep));
  return csv_scan() == CsvScan::kVector ? scan<VectorBytes>(text, dialect, own)
                                        : scan<PortableBytes>(text, dialect, own);
}

CsvCell PlainRows::cell_of(std::string_view raw, const CsvDialect& dialect) {
  if (!raw.empty() && raw.front() == dialect.quote) {
    const std::string_view inner = raw.substr(1, raw.size() - 2);
    return {inner, true, inner.find(raw.front()) != std::string_view::npos};
  }
  while (raw.starts_with(' ') || raw.starts_with('\t')) raw.remove_prefix(1);
  while (raw.ends_with(' ') || raw.ends_with('\t')) raw.remove_suffix(1);
  return {raw};
}

}  // namespace penstock::detail
