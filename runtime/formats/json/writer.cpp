// Writes the user's values as JSON, for to_json(), to_jsonl() and dead letters. It gets each value as a void* and a
// Shape, which describes its type (shape.hpp), and recurses over that Shape. The file also has write_json_start(),
// which writes only the start of a large value, and jsonl_file(), which sets up the sink of to_jsonl().
#include <algorithm>
#include <cmath>
#include <string>
#include <string_view>

#include "penstock/detail/tasks/module.hpp"
#include "penstock/formats/json.hpp"
#include "penstock/formats/to_jsonl.hpp"
#include "runtime/formats/cells.hpp"
#include "runtime/formats/json/invalid_texts.hpp"
#include "runtime/formats/json/json_start.hpp"
#include "runtime/formats/numbers.hpp"
#include "runtime/formats/sent_settings.hpp"
#include "runtime/monitor/element_json.hpp"

namespace penstock::detail {
namespace {

void write_as_string(const Shape& shape, const void* value, std::string& out) {
  if (shape.kind == Shape::Kind::kString) return write_json_string(shape.string_in(value), out);
  if (shape.kind == Shape::Kind::kTime) {
    write_cell(shape, value, out += '"');
    out += '"';
    return;
  }
  std::string text;
  write_cell(shape, value, text);
  write_json_string(text, out);
}

void write_real(const Shape& shape, const void* value, std::string& out) {
  const double real = load_real(shape, value);
  if (!std::isfinite(real))
    return write_json_string(std::isnan(real) ? "NaN" : real > 0 ? "Infinity" : "-Infinity", out);
  write_number(shape, value, out);
  if (real == 0 && std::signbit(real)) out += ".0";  // an integer would lose the sign
}

// Ends an array or an object. Each part is followed by a comma, and the bracket replaces the last one.
void close_with(char bracket, std::string& out) {
  if (out.back() == ',') out.pop_back();
  out += bracket;
}

// Writes the items of a container or the members of a struct or tuple with kWrite, each followed by a comma.
template <auto kWrite = &write_json_leniently>
void write_parts(const Shape& shape, const void* value, std::string& out) {
  const auto* const bytes = static_cast<const char*>(value);
  const auto write_item = [&](const void* key, const void* item) {
    if (key != nullptr) {
      write_as_string(shape.key(), key, out);
      out += ':';
    }
    // NOLINTNEXTLINE(clang-analyzer-core.CallAndMessage): a shape with `each` or `count` also has `item`
    kWrite(shape.item(), item, out);
    out += ',';
  };
  // A container has `each`, a std::array has `count`, and a struct or tuple has members.
  if (shape.each != nullptr) return shape.each(value, write_item);
  for (std::size_t i = 0; i < static_cast<std::size_t>(shape.count); ++i) write_item(nullptr, bytes + i * shape.size);
  if (shape.first_member == nullptr) return;
  for (const MemberShape& member : shape.members()) {
    if (!member.name.empty()) {
      (out += '"').append(member.name) += '"';
      out += ':';
    }
    kWrite(member.shape(), bytes + member.offset, out);
    out += ',';
  }
}

// Stops write_until_long(). It is an exception, because Shape::each has no other way to end its visit.
struct JsonIsLong : std::exception {};

// Writes like write_json_leniently(), but throws JsonIsLong once `out` has more than kLongestShownJson bytes. With kHidesViews,
// it writes a placeholder for a std::string_view, whose text may have been freed.
template <bool kHidesViews>
void write_until_long(const Shape& shape, const void* value, std::string& out) {
  using Is = Shape::Kind;
  const std::size_t before = out.size();
  if (before > kLongestShownJson) throw JsonIsLong();
  if (shape.kind == Is::kString) {
    write_json_string(shape.string_in(value).substr(0, kLongestShownJson), out);
  } else if (kHidesViews && shape.kind == Is::kText && shape.size == sizeof(std::string_view)) {  // not a path
    out += kHiddenView;
  } else if (shape.kind == Is::kOptional) {
    shape.each(value, [&](const void*, const void* item) { write_until_long<kHidesViews>(shape.item(), item, out); });
    if (out.size() == before) out += "null";
  } else if (shape.item != nullptr || shape.first_member != nullptr) {
    const bool has_names = shape.kind == Is::kMap || shape.kind == Is::kStruct;
    write_parts<&write_until_long<kHidesViews>>(shape, value, out += has_names ? '{' : '[');
    close_with(has_names ? '}' : ']', out);
  } else {
    write_json_leniently(shape, value, out);
  }
}

// Makes the encoder of to_jsonl() on a worker, from the bytes that `describe` of jsonl_file() has written.
SinkEncoder read_jsonl_encoder(Decoder& in) {
  ShapeOf shape = nullptr;
  return SentSettings(in).all(shape) ? encoder_of_lines(jsonl_file("", shape, {}).format, "\n") : SinkEncoder();
}

}  // namespace

void write_json(const Shape& shape, const void* value, std::string& out) {
  const std::size_t start = out.size();
  write_json_leniently(shape, value, out);
  if (out.find("\xEF\xBF\xBD", start) == std::string::npos) return;  // no byte was replaced with U+FFFD
  find_invalid_texts(shape, value, "element", [&](const std::string& path, std::string_view bytes) {
    out.resize(start);
    refuse_invalid_text(path, bytes);
  });
}

void write_json_leniently(const Shape& shape, const void* value, std::string& out) {
  using Is = Shape::Kind;
  switch (shape.kind) {
    case Is::kBool:
    case Is::kSigned:
    case Is::kUnsigned:
    case Is::kDecimal:
      return write_cell(shape, value, out);
    case Is::kFloat:
      return write_real(shape, value, out);
    case Is::kChar:
    case Is::kString:
    case Is::kTime:
    case Is::kDate:
      return write_as_string(shape, value, out);
    case Is::kOptional: {
      const std::size_t before = out.size();
      shape.each(value, [&](const void*, const void* item) { write_json_leniently(shape.item(), item, out); });
      if (out.size() == before) out += "null";
      return;
    }
    case Is::kList:
    case Is::kArray:
    case Is::kTuple:
      write_parts(shape, value, out += '[');
      return close_with(']', out);
    case Is::kMap:
    case Is::kStruct:
      write_parts(shape, value, out += '{');
      return close_with('}', out);
    case Is::kJson:
      out += shape.text(value);
      return;
    case Is::kText:
      return write_json_string(shape.text(value), out);
    case Is::kOther:
      return write_json_string("<" + name_of_class(*shape.type, "") + ">", out);
  }
}

void write_json_start(const Shape& shape, const void* value, bool hides_views, std::string& out) try {
  if (hides_views) {
    write_until_long<true>(shape, value, out);
  } else {
    write_until_long<false>(shape, value, out);
  }
} catch (const JsonIsLong&) {
  return;
}

RecordFile::Setup jsonl_file(const std::string& path, ShapeOf shape, const ToJsonlOptions& options) {
  RecordFile::Setup setup{"to_jsonl", path, options.truncate, options.buffer_bytes};
  setup.append = options.append;
  setup.format = [shape](const void* record, std::string& out) { write_json(shape(), record, out); };
  setup.describe = [shape](std::string& out) mutable {
    SinkEncoder::describe(&read_jsonl_encoder, out);
    SentSettings(out).all(shape);
  };
  return setup;
}

}  // namespace penstock::detail
