// Chooses the Parquet type of each member of a row, and encodes rows as the bytes that wait on disk for their file.
//
// A row is encoded as its members in order, without names. Numbers and times have a fixed width, and are little-endian.
// A text, list or map begins with its length in 4 bytes. An optional is the byte 0, or the byte 1 and its value.
#include "runtime/parquet/row_layout.hpp"

#include <array>
#include <bit>
#include <chrono>
#include <cstring>
#include <string_view>
#include <utility>

#include "penstock/detail/utf8.hpp"
#include "penstock/error.hpp"
#include "runtime/formats/cells.hpp"
#include "runtime/formats/names.hpp"
#include "runtime/formats/numbers.hpp"

namespace penstock::detail {
namespace {

static_assert(std::endian::native == std::endian::little);

// This limit on nesting ends the recursion for a struct that contains itself.
constexpr int kDeepestLayout = 32;

[[noreturn]] void refuse_member(const std::string& path, const std::string& why) {
  throw Error("to_parquet(): " + (path.empty() ? "the row" : "the member " + quoted_start(path)) + " " + why);
}

// A time that counts whole days becomes a date. Any other becomes a timestamp in the coarsest unit that is exact.
void lay_out_time(RowLayout& layout) {
  const std::int64_t tick = layout.shape->kind == Shape::Kind::kDate ? kNanosOfParquetDay : layout.shape->count;
  const bool is_date = tick % kNanosOfParquetDay == 0;
  layout.type = is_date ? RowLayout::Type::kDate : RowLayout::Type::kTimestamp;
  layout.width = is_date ? sizeof(std::int32_t) : sizeof(std::int64_t);
  layout.unit = is_date ? kNanosOfParquetDay : tick % 1'000'000 == 0 ? 1'000'000 : tick % 1'000 == 0 ? 1'000 : 1;
  layout.units_of_tick = tick / layout.unit;
}

// Returns the layout of one member and of all its parts. `whole` is its type, which may be an optional.
RowLayout lay_out(const Shape& whole, const std::string& name, const std::string& path, int depth) {
  using Is = Shape::Kind;
  using Type = RowLayout::Type;
  if (depth > kDeepestLayout) refuse_member(path, "is nested too deeply. In Parquet, a struct cannot contain itself");
  const Shape& shape = whole.kind == Is::kOptional ? whole.item() : whole;
  RowLayout layout{.name = name, .path = path, .optional = &shape != &whole ? &whole : nullptr, .shape = &shape};
  switch (shape.kind) {
    case Is::kBool:
    case Is::kSigned:
    case Is::kUnsigned:
    case Is::kFloat:
      layout.type = shape.kind == Is::kBool ? Type::kBool : Type::kNumber;
      layout.width = shape.size;
      break;
    case Is::kDecimal:
      layout.type = Type::kDecimal;
      layout.width = sizeof(WideInteger);
      break;
    case Is::kTime:
    case Is::kDate:
      lay_out_time(layout);
      break;
    case Is::kList:
    case Is::kArray:
      layout.type = Type::kList;
      layout.parts.push_back(lay_out(shape.item(), "element", path, depth + 1));
      break;
    case Is::kMap:
      layout.type = Type::kMap;
      layout.parts.emplace_back().name = "key_value";
      layout.parts[0].parts.push_back(lay_out(shape.key(), "key", path, depth + 1));
      layout.parts[0].parts.push_back(lay_out(shape.item(), "value", path, depth + 1));
      break;
    case Is::kStruct:
    case Is::kTuple:
      for (const MemberShape& member : shape.members()) {
        const std::string own =
            member.name.empty() ? "_" + std::to_string(layout.parts.size() + 1) : std::string(member.name);
        layout.parts.push_back(lay_out(member.shape(), own, path.empty() ? own : path + "." + own, depth + 1));
        layout.parts.back().offset = member.offset;
      }
      if (layout.parts.empty()) refuse_member(path, "has no members, and Parquet has no empty structs");
      break;
    case Is::kOptional:
      refuse_member(path, "is an optional of an optional, but Parquet has only one kind of null");
    default:
      layout.type = Type::kText;
  }
  return layout;
}

// Encodes one row. It collects small values until flush(), because each append to a string costs more than their
// encoding.
class RowBytes {
 public:
  explicit RowBytes(std::string& out) : out_(out) {}

  void add(const RowLayout& layout, const void* value) {
    if (layout.optional == nullptr) return add_present(layout, value);
    const void* present = nullptr;
    layout.optional->each(value, [&](const void*, const void* item) { present = item; });
    const bool flag = present != nullptr;
    put(&flag, 1);
    if (present != nullptr) add_present(layout, present);
  }

  void flush() { out_.append(collected_.data(), std::exchange(used_, 0)); }

 private:
  [[gnu::always_inline]] void put(const void* bytes, std::size_t size) {
    if (size > collected_.size() - used_) {
      flush();
      out_.append(static_cast<const char*>(bytes), size);
    } else {
      char* const to = collected_.data() + std::exchange(used_, used_ + size);
      // With a constant size, the compiler can inline the copy.
      if (size == 8) {
        std::memcpy(to, bytes, 8);
      } else if (size == 4) {
        std::memcpy(to, bytes, 4);
      } else {
        std::memcpy(to, bytes, size);
      }
    }
  }

  void add_present(const RowLayout& layout, const void* value) {
    using Type = RowLayout::Type;
    switch (layout.type) {
      case Type::kBool:
      case Type::kNumber:
        return put(value, layout.width);
      case Type::kDecimal: {
        const WideInteger units = *static_cast<const std::int64_t*>(value);
        return put(&units, sizeof units);
      }
      case Type::kDate:
      case Type::kTimestamp:
        return add_time(layout, value);
      case Type::kText:
        if (layout.shape->kind == Shape::Kind::kString) return add_text(layout, layout.shape->string_in(value));
        if (layout.shape->kind == Shape::Kind::kChar) return add_text(layout, {static_cast<const char*>(value), 1});
        return add_text(layout, layout.shape->text(value));
      case Type::kList:
      case Type::kMap:
        return add_items(layout, value);
      case Type::kStruct:
        for (const RowLayout& part : layout.parts) {
          const char* const member = static_cast<const char*>(value) + part.offset;
          if (part.type == Type::kNumber && part.optional == nullptr) {
            put(member, part.width);
          } else {
            add(part, member);
          }
        }
    }
  }

  void add_time(const RowLayout& layout, const void* value) {
    const Shape& shape = *layout.shape;
    std::int64_t count = 0;
    bool fits = true;
    if (shape.kind == Shape::Kind::kDate) {
      const auto& date = *static_cast<const std::chrono::year_month_day*>(value);
      fits = date.ok();
      if (fits) count = std::chrono::sys_days(date).time_since_epoch().count();
    } else if (shape.size == sizeof count) {
      std::memcpy(&count, value, sizeof count);
    } else {
      count = static_cast<std::int64_t>(load_integer(shape, value));
    }
    fits = fits && !__builtin_mul_overflow(count, layout.units_of_tick, &count);
    if (fits && (layout.width == sizeof count || std::in_range<std::int32_t>(count))) return put(&count, layout.width);
    std::string text;
    write_cell(shape, value, text);
    refuse_member(layout.path, "is " + text + ", which Parquet cannot store. For a missing time, use a std::optional");
  }

  // Other programs refuse a whole file if one string is not UTF-8.
  void add_text(const RowLayout& layout, std::string_view text) {
    unsigned char bits = 0;
    for (const char byte : text) bits |= static_cast<unsigned char>(byte);
    if (bits >= 0x80 && !is_utf8(text))
      refuse_member(layout.path, "is not UTF-8: " + quoted_start(text) + ". For bytes, use std::vector<std::uint8_t>");
    const auto size = static_cast<std::uint32_t>(text.size());
    put(&size, sizeof size);
    if (!text.empty()) put(text.data(), text.size());
  }

  // The number of items is known only after them. So it writes a placeholder first, and overwrites that at the end.
  void add_items(const RowLayout& layout, const void* value) {
    const Shape& shape = *layout.shape;
    const RowLayout& part = layout.parts[0];
    const std::size_t begin = out_.size() + used_;
    std::uint32_t count = 0;
    put(&count, sizeof count);
    if (shape.kind == Shape::Kind::kArray) {
      for (; count != shape.count; ++count) add(part, static_cast<const char*>(value) + count * shape.size);
    } else {
      shape.each(value, [&](const void* key, const void* item) {
        if (key != nullptr) add(part.parts[0], key);
        add(key != nullptr ? part.parts[1] : part, item);
        ++count;
      });
    }
    // The placeholder is in out_ if it has been flushed meanwhile, and otherwise still in collected_.
    std::memcpy(begin < out_.size() ? &out_[begin] : &collected_[begin - out_.size()], &count, sizeof count);
  }

  std::string& out_;
  std::array<char, 256> collected_;
  std::size_t used_ = 0;
};

}  // namespace

RowLayout RowLayout::of(const Shape& row) { return lay_out(row, "", "", 0); }

void RowLayout::encode(const void* row, std::string& out) const {
  const std::size_t before = out.size();
  try {
    RowBytes bytes(out);
    bytes.add(*this, row);
    bytes.flush();
    if (const std::size_t size = out.size() - before; size > kMostRowBytes)
      refuse_member("", "has " + std::to_string(size) + " bytes, but the limit is " + std::to_string(kMostRowBytes));
  } catch (...) {
    out.resize(before);
    throw;
  }
}

std::string RowLayout::signature() const {
  std::string text = optional != nullptr ? "?" : "";
  switch (type) {
    case Type::kBool:
      return text + "bool";
    case Type::kNumber:
      text += shape->kind == Shape::Kind::kFloat ? 'f' : shape->kind == Shape::Kind::kSigned ? 'i' : 'u';
      return text + std::to_string(8 * width) + (shape->unit != 0 ? "*" + std::to_string(shape->unit) + "ns" : "");
    case Type::kDecimal:
      return text + "decimal" + std::to_string(shape->count);
    case Type::kDate:
      return text + "date";
    case Type::kTimestamp:
      return text + "time*" + std::to_string(unit) + "ns";
    case Type::kText:
      return text + "text";
    case Type::kList:
    case Type::kMap:
      return text + (type == Type::kMap ? "map[" : "[") + parts[0].signature() + "]";
    case Type::kStruct:
      for (const RowLayout& part : parts)
        text += (&part == parts.data() ? "{" : ",") + part.name + ":" + part.signature();
  }
  return text + "}";
}

}  // namespace penstock::detail
