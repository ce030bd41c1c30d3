// The fast path of from_csv(), which implements CsvColumns::read_plain(). It reads *plain* rows, which are single lines
// with the right number of cells (plain_rows.hpp), into a batch of records. It fills one member of all records before
// the next, so it chooses a *shortcut* once per column: a small parser for the usual spelling of the member's type.
//
// Errors, warnings and *evidence* must arise in the order of the rows. Evidence is a fact about the spelling that
// affects other cells, as 7,5 shows a decimal comma. So the batch ends before a cell that fails, warns or adds
// evidence, and CsvColumns::read() handles that row.
#include <fast_float/fast_float.h>

#include <cmath>
#include <cstdint>
#include <cstring>
#include <utility>

#include "runtime/formats/csv/columns.hpp"
#include "runtime/formats/numbers.hpp"
#include "runtime/formats/plain_values.hpp"

namespace penstock::detail {
namespace {

// Copies the bytes, because the member may be a duration or a time point.
template <class T>
bool store_plain(T value, void* to) {
  std::memcpy(to, &value, sizeof value);
  return true;
}

// Reads a finite real number with a decimal point, for the cases that read_short_double() does not take.
template <class Real>
[[gnu::noinline]] bool read_long_real(std::string_view text, void* to) {
  Real value = 0;
  const auto [end, error] = fast_float::from_chars(text.begin(), text.end(), value);
  return end == text.end() && error == std::errc() && std::isfinite(value) && store_plain(value, to);
}

// Gives a std::optional member a default value, and returns the address of that value.
void* emplace_in(const Shape& optional, void* member) {
  void* value = nullptr;
  optional.add(member, [&value](void*, void* item) { value = item; });
  return value;
}

}  // namespace

// Reads a cell with the general code, but logs nothing and keeps no evidence. Returns false if the cell fails, would
// warn or adds evidence.
bool CsvColumns::read_quietly(Bound& bound, std::string_view raw, char* to) {
  const HeldWarnings warnings;
  const DialectEvidence before = bound.evidence;
  const bool is_read = read_member(bound, PlainRows::cell_of(raw, dialect_), to) == nullptr;
  return std::exchange(bound.evidence, before).shown == before.shown && is_read && !warnings.has_any();
}

// Reads one column, and returns the number of rows that it has read. Each cell that is not empty goes to the shortcut,
// without its outer quotes. Empty cells, and those for which the shortcut returns false, go to read_quietly().
template <class Shortcut>
std::size_t CsvColumns::read_cells(Bound& bound, PlainRows::Column cells, RecordSpan members, Shortcut shortcut) {
  const int quote = dialect_.quote;
  const Shape* const optional = bound.optional;
  for (std::size_t row = 0; row < members.count; ++row) {
    std::string_view text = cells[row];
    if (*text.data() == quote) text = {text.data() + 1, text.size() - 2};
    if (!text.empty() && shortcut(text, optional != nullptr ? emplace_in(*optional, members[row]) : members[row]))
      continue;
    if (!read_quietly(bound, cells[row], members[row])) return row;
  }
  return members.count;
}

// Chooses the shortcut for the type of the member, and reads the column with it.
std::size_t CsvColumns::read_column(Bound& bound, const PlainRows& rows, RecordSpan members) {
  using Is = Shape::Kind;
  const Shape& shape = *bound.shape;
  const Spelling& spelling = *bound.spelling;
  const auto read = [&](auto shortcut) { return read_cells(bound, rows.column(bound.column), members, shortcut); };
  const bool has_usual_quote = dialect_.quote == '"' || dialect_.quote == '\'' || dialect_.quote == CsvDialect::kNone;
  const bool has_shortcut = has_usual_quote && shape.names == nullptr && settings_->options.null_marks.empty();
  // Names of enums, null marks and unusual quotes need the general code. With kOther, the last shortcut below refuses
  // each cell.
  const Is kind = has_shortcut ? shape.kind : Is::kOther;
  // The shortcut refuses a text that must be changed: one with a guard against formulas (= or '), with spaces around
  // it, or with a doubled quote (`pair`).
  if (kind == Is::kString) {
    return read([pair = static_cast<char>(rows.has_pairs() ? dialect_.quote : 0)](std::string_view text, void* to) {
      const auto may_be_blank = [](char c) { return static_cast<unsigned char>(c) <= ' '; };
      if (text.front() == '=' || text.front() == '\'' || may_be_blank(text.front()) || may_be_blank(text.back()) ||
          (pair != '\0' && text.find(pair) != std::string_view::npos))
        return false;
      store_plain_text(text, to);
      return true;
    });
  }
  if (kind == Is::kSigned || kind == Is::kUnsigned) {
    return read([&shape, fits = kind == Is::kSigned && shape.size == 8](std::string_view text, void* to) {
      std::int64_t value = 0;
      if (!read_plain_integer(text, value)) return false;
      if (fits) return store_plain(value, to);
      if (shape.size == 4 && value >= 0 && value <= INT32_MAX) return store_plain(static_cast<std::int32_t>(value), to);
      return store_integer(value, shape, to) == nullptr;
    });
  }
  if (kind == Is::kFloat) {
    // The point must be certain, by the option or by earlier cells. Otherwise a cell with a point might add evidence.
    const bool has_points =
        spelling.decimal == '.' ||
        (spelling.decimal == '\0' && (bound.evidence.shown & bound.evidence.assumed & DialectEvidence::kPoint) != 0);
    return read([has_points, is_double = shape.size == sizeof(double)](std::string_view text, void* to) {
      if (double value = 0; is_double && read_short_double(text, has_points, value)) return store_plain(value, to);
      return has_points && (is_double ? read_long_real<double>(text, to) : read_long_real<float>(text, to));
    });
  }
  return read([&, is_time = has_shortcut && is_plain_time(shape)](std::string_view text, void* to) {
    std::int64_t ticks = 0;
    return is_time && read_plain_time(text, shape, spelling, ticks) && store_plain(ticks, to);
  });
}

std::size_t CsvColumns::read_plain(const PlainRows& rows, RecordSpan records) {
  // If all members are texts, a further header would not fail. So the batch ends before any row that may be a header.
  for (std::size_t column = 0; has_only_text_ && !key_names_.empty() && column < size(); ++column) {
    for (std::size_t row = 0; row < records.count; ++row) {
      if (is_key_name(PlainRows::cell_of(rows.column(column)[row], dialect_).text)) records.count = row;
    }
  }
  // Each column may shorten the batch, so only rows that all columns have read remain.
  for (Bound& bound : bound_) records.count = read_column(bound, rows, records.member(bound.member->offset));
  for (const FolderValue* value : folder_values_) {
    for (std::size_t row = 0; row < records.count; ++row) value->fill(records[row]);
  }
  return records.count;
}

}  // namespace penstock::detail
