// Reads a JSON text into the user's value, and names the key that does not fit, for parse_json() and from_jsonl().
//
// simdjson first parses the whole text into a tree. ValueReader then walks that tree and the Shape together. If
// simdjson refuses the text, mend_json() may repair it for a second attempt. That turns NaN and Infinity into *marked*
// strings, which begin with kNotFiniteMark. This file also has read_json(), which parse_json() calls.
#include "runtime/formats/json/reader.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstring>
#include <optional>
#include <string>

#include "absl/strings/str_replace.h"
#include "penstock/formats/json.hpp"
#include "runtime/formats/cells.hpp"
#include "runtime/formats/column_binding.hpp"
#include "runtime/formats/json/mending.hpp"
#include "runtime/formats/json/number_texts.hpp"
#include "runtime/formats/json/private_simdjson.hpp"
#include "runtime/formats/numbers.hpp"
#include "runtime/formats/plain_values.hpp"
#include "runtime/formats/record_text.hpp"

namespace penstock::detail {
namespace {

namespace dom = simdjson::dom;

static_assert(RecordText::kPadding >= simdjson::SIMDJSON_PADDING);

// A parser that has read a larger text is not kept for the next parse_json().
constexpr std::size_t kLargestKeptText = std::size_t{1} << 20;

// The exception for a value that does not fit its member. The path grows while the exception leaves the nested values.
struct Mismatch {
  std::string why;
  std::string path = {};
};

[[noreturn]] void refuse(dom::element value, Refusal why) {
  std::string_view text;
  const bool is_string = value.get(text) == simdjson::SUCCESS;
  if (text.starts_with(kNotFiniteMark)) text.remove_prefix(kNotFiniteMark.size());
  throw Mismatch{quoted_start(is_string ? std::string(text) : simdjson::minify(value)) + " " + why};
}

bool has_similar_key(dom::object object, std::string_view member) {
  auto entry = object.begin();
  while (entry != object.end() && !may_bind(entry.key(), member)) ++entry;
  return entry != object.end();
}

// The renamed keys and the values of folders, which apply only to the outermost struct.
struct JsonRoot {
  const JsonKeys& keys;
  const JsonReader::Text& text;
};

// Copies a parsed JSON value into a C++ value, by recursion over its Shape. It has no state that changes. Its functions
// throw Mismatch.
class ValueReader {
 public:
  // `has_nan` says that mend_json() has replaced NaN or an infinity with a marked string.
  ValueReader(const Spelling& spelling, bool has_nan, NumberTexts& numbers)
      : spelling_(spelling), has_nan_(has_nan), numbers_(numbers) {}

  // Reads the outermost value. If `missing` is not null, it learns which members were found and which keys were unused.
  void read_root(dom::element value, const Shape& shape, void* to, const JsonRoot& root, MissingKeys* missing) const {
    dom::object object;
    if (shape.kind != Shape::Kind::kStruct || value.get(object) != simdjson::SUCCESS) return read(value, shape, to);
    const std::span<const MemberShape> members = root.keys.members(shape);
    const std::uint64_t found = read_struct(object, members, static_cast<char*>(to), &root);
    if (missing == nullptr) return;
    missing->add_record(found);
    for (const dom::key_value_pair entry : object) {
      const auto has_its_name = [&](const MemberShape& member) { return is_same_name(entry.key, member.name); };
      if (std::ranges::none_of(members, has_its_name)) missing->add_unused(entry.key);
    }
  }

  // Reads a value of any shape. A float takes NaN and infinity. For other types, NaN counts as null.
  void read(dom::element value, const Shape& shape, void* to) const {
    using Is = Shape::Kind;
    if (shape.kind == Is::kJson) return shape.parse(to, whole_text_of(value));
    if (shape.clear != nullptr) shape.clear(to);
    if (shape.kind == Is::kOptional) {
      if (!is_nothing(value, shape.item())) shape.add(to, [&](void*, void* item) { read(value, shape.item(), item); });
    } else if (const std::string_view word = word_for_nan(value); !word.empty() && shape.kind == Is::kFloat) {
      read_text(word, shape, to);
    } else if (!word.empty() && word != "NaN") {
      refuse(value, "fits only into a float or double");
    } else if (value.is_null() || !word.empty()) {
      refuse(value, "is not allowed. To allow it, make the member a std::optional");
    } else if (shape.kind < Is::kOptional) {  // a number, bool, text or time
      if (const Refusal why = read_scalar(value, shape, to)) refuse(value, why);
    } else if (dom::object object; shape.kind == Is::kStruct || shape.kind == Is::kMap) {
      if (value.get(object) != simdjson::SUCCESS) refuse(value, "is not an object");
      if (shape.kind == Is::kMap) return read_map(object, shape, to);
      read_struct(object, shape.members(), static_cast<char*>(to), nullptr);
    } else {
      read_array(value, shape, static_cast<char*>(to));
    }
  }

 private:
  // Returns "NaN", "Infinity" or "-Infinity" if the value is a marked string, or else an empty text.
  std::string_view word_for_nan(dom::element value) const {
    std::string_view text;
    const bool is_marked = has_nan_ && value.get(text) == simdjson::SUCCESS && text.starts_with(kNotFiniteMark);
    return is_marked ? text.substr(kNotFiniteMark.size()) : std::string_view();
  }

  // Returns the value as JSON for a member of type nlohmann::json. Marked strings become null.
  std::string whole_text_of(dom::element value) const {
    std::string text = simdjson::minify(value);
    if (!has_nan_) return text;
    const std::string start = '"' + std::string(kNotFiniteMark);
    return absl::StrReplaceAll(
        text, {{start + "NaN\"", "null"}, {start + "Infinity\"", "null"}, {start + "-Infinity\"", "null"}});
  }

  // Whether the value leaves an optional empty. NaN does so too unless the item is a real number, because pandas writes
  // NaN for a missing value of any type.
  bool is_nothing(dom::element value, const Shape& item) const {
    if (item.kind != Shape::Kind::kFloat && word_for_nan(value) == "NaN") return true;
    std::string_view text;
    return value.is_null() || (item.kind < Shape::Kind::kOptional && !is_text(item) &&
                               value.get(text) == simdjson::SUCCESS && means_nothing(text, item));
  }

  Refusal read_text(std::string_view text, const Shape& shape, void* to) const {
    const Refusal why = read_lone_cell(text, shape, to, spelling_);
    return why == kAmbiguousNumber
               ? "is ambiguous, because it may be a fraction or have a thousands separator. Write it as a JSON number"
               : why;
  }

  Refusal read_scalar(dom::element value, const Shape& shape, void* to) const {
    using Is = Shape::Kind;
    const bool is_number = shape.kind == Is::kSigned || shape.kind == Is::kUnsigned || shape.kind == Is::kFloat ||
                           shape.kind == Is::kDecimal;
    const bool is_time = shape.kind == Is::kTime || shape.kind == Is::kDate;
    switch (value.type()) {
      case dom::element_type::STRING:
        return read_text(value.get_string().value_unsafe(), shape, to);
      case dom::element_type::INT64:
        return is_number ? store_integer(value.get_int64().value_unsafe(), shape, to)
                         : read_digits(value.get_int64().value_unsafe(), shape, to);
      case dom::element_type::UINT64:
        return is_number ? store_integer(value.get_uint64().value_unsafe(), shape, to)
                         : read_digits(value.get_uint64().value_unsafe(), shape, to);
      case dom::element_type::DOUBLE:
        if (const auto digits = shape.kind == Is::kDecimal ? numbers_.unless_exact(value) : std::nullopt) {
          if (const Refusal why = store_units(*digits, shape, to)) throw Mismatch{quoted_start(*digits) + " " + why};
          return nullptr;
        }
        if (is_number) return store_real(value.get_double().value_unsafe(), shape, to);
        if (is_time) return read_digits(value.get_double().value_unsafe(), shape, to, std::chars_format::fixed);
        break;
      case dom::element_type::BOOL:
        if (shape.kind != Is::kBool) break;
        *static_cast<bool*>(to) = value.get_bool().value_unsafe();
        return nullptr;
      default:
        break;
    }
    return is_number        ? "is not a number"
           : is_time        ? "is not a date or time"
           : is_text(shape) ? "is not a string"
                            : "is neither true nor false";
  }

  // Reads a JSON number into a member that is no number, such as a string or a time, by way of its text.
  template <class Number, class... Format>
  Refusal read_digits(Number number, const Shape& shape, void* to, Format... format) const {
    std::array<char, 40> text{};
    const auto [end, error] = std::to_chars(text.data(), text.data() + text.size(), number, format...);
    return error == std::errc() ? read_text({text.data(), end}, shape, to) : kOutOfRange;
  }

  // Reads a string or a usual time, or returns false. The functions of plain_values.hpp are safe here, because simdjson
  // pads the buffer of its strings. Inlining would enlarge each level of the stack.
  [[gnu::noinline]] bool read_plain(dom::element value, const Shape& shape, void* to) const {
    std::string_view text;
    const bool is_string = !has_nan_ && value.get(text) == simdjson::SUCCESS;
    if (is_string && shape.kind == Shape::Kind::kString) {
      store_plain_text(text, to);
      return true;
    }
    if (!is_plain_time(shape)) return false;
    std::int64_t ticks = 0;
    const bool is_read =
        is_string ? read_plain_time(text, shape, spelling_, ticks)
                  : value.get(ticks) == simdjson::SUCCESS && read_plain_count(ticks, shape, spelling_, ticks);
    if (is_read) std::memcpy(to, &ticks, sizeof ticks);
    return is_read;
  }

  // This function and the next read a nested value. After a mismatch, they put its key or index before the path.
  void read_member(std::string_view key, dom::element value, const Shape& shape, void* to) const {
    if (read_plain(value, shape, to)) return;
    try {
      read(value, shape, to);
    } catch (Mismatch& mismatch) {
      mismatch.path = std::string(key) + (mismatch.path.empty() || mismatch.path[0] == '[' ? "" : ".") + mismatch.path;
      throw;
    }
  }

  void read_item(std::size_t index, dom::element value, const Shape& shape, void* to) const {
    try {
      read(value, shape, to);
    } catch (Mismatch& mismatch) {
      mismatch.path = "[" + std::to_string(index) + "]" +
                      (mismatch.path.empty() || mismatch.path[0] == '[' ? "" : ".") + mismatch.path;
      throw;
    }
  }

  // Returns a reader with the options that the user has given for this member.
  ValueReader reader_of(std::size_t member, const JsonRoot* root) const {
    return {root != nullptr ? root->keys.spelling(member) : spelling_, has_nan_, numbers_};
  }

  // Fills the members from the keys with exactly their names, then from keys with similar names, and then from folders.
  // Returns a bit for each member that has got a value. `root` is null in a nested struct.
  std::uint64_t read_struct(dom::object object, std::span<const MemberShape> members, char* to,
                            const JsonRoot* root) const {
    std::uint64_t found = 0;
    bool has_other_keys = false;
    std::size_t next = 0;  // keys are usually in the order of the members
    for (const auto [key, value] : object) {
      if (next >= members.size() || members[next].name != key) {
        next = static_cast<std::size_t>(std::ranges::find(members, key, &MemberShape::name) - members.begin());
        has_other_keys = has_other_keys || next == members.size();
        if (next == members.size()) continue;
      }
      reader_of(next, root).read_member(key, value, members[next].shape(), to + members[next].offset);
      found |= std::uint64_t{1} << next++;
    }
    const FolderColumns* const folders = root != nullptr ? root->text.folders : nullptr;
    for (std::size_t i = 0; i < members.size(); ++i) {
      // read_similar() handles all members at once, so it runs at most once.
      if ((found >> i & 1U) == 0 && has_other_keys && has_similar_key(object, members[i].name)) {
        found = read_similar(object, members, to, root, found);
        has_other_keys = false;
      }
      if ((found >> i & 1U) != 0) continue;
      const Shape& shape = members[i].shape();
      if (const FolderValue* const value = folders != nullptr ? folders->find(i) : nullptr) {
        value->check(root->text.origin.subject);
        value->fill(to);
        found |= std::uint64_t{1} << i;
      } else if (shape.kind == Shape::Kind::kOptional) {
        shape.clear(to + members[i].offset);
      } else {
        throw Mismatch{"the key is missing. To allow that, make the member a std::optional",
                       std::string(members[i].name)};
      }
    }
    return found;
  }

  // Reads the members whose keys have another spelling, and adds them to `found`. Inlining would enlarge each level of
  // the stack.
  [[gnu::noinline]] std::uint64_t read_similar(dom::object object, std::span<const MemberShape> members, char* to,
                                               const JsonRoot* root, std::uint64_t found) const {
    PerColumn<std::string_view> keys;
    PerColumn<dom::element> values;
    for (const auto [key, value] : object) {
      keys.push_back(key);
      values.push_back(value);
    }
    const auto bindings = bind_columns(members, keys, {.last_repeat_wins = true});
    for (std::size_t i = 0; i < members.size(); ++i) {
      const ColumnBinding& binding = bindings[i];
      if ((found >> i & 1U) != 0 || !binding.column || keys[*binding.column] == members[i].name) continue;
      // A rival is a second key that fits the member equally well.
      if (binding.rival) throw Mismatch{binding.doubt(keys, "the object"), std::string(members[i].name)};
      reader_of(i, root).read_member(keys[*binding.column], values[*binding.column], members[i].shape(),
                                     to + members[i].offset);
      found |= std::uint64_t{1} << i;
    }
    return found;
  }

  void read_map(dom::object object, const Shape& shape, void* to) const {
    for (const dom::key_value_pair entry : object) {
      shape.add(to, [&](void* key, void* item) {
        if (const Refusal why = read_text(entry.key, shape.key(), key))
          throw Mismatch{"the key " + quoted_start(entry.key) + " " + why};
        read_member(entry.key, entry.value, shape.item(), item);
      });
    }
  }

  // Reads a JSON array into a container, a std::array or a tuple. The last two need the exact number of items.
  void read_array(dom::element value, const Shape& shape, char* to) const {
    dom::array array;
    if (value.get(array) != simdjson::SUCCESS) refuse(value, "is not an array");
    const auto members = shape.kind == Shape::Kind::kTuple ? shape.members() : std::span<const MemberShape>();
    const std::size_t length =
        shape.kind == Shape::Kind::kTuple ? members.size() : static_cast<std::size_t>(shape.count);
    if (shape.kind != Shape::Kind::kList && array.size() != length) {
      refuse(value, ("does not have " + std::to_string(length) + " items").c_str());
    }
    std::size_t index = 0;
    for (const dom::element item : array) {
      if (shape.kind == Shape::Kind::kList) {
        shape.add(to, [&](void*, void* added) { read_item(index, item, shape.item(), added); });
      } else if (shape.kind == Shape::Kind::kArray) {
        read_item(index, item, shape.item(), to + index * shape.size);
      } else {
        read_item(index, item, members[index].shape(), to + members[index].offset);
      }
      ++index;
    }
  }

  const Spelling& spelling_;
  const bool has_nan_;
  NumberTexts& numbers_;
};

// Returns the id of the schema if the message has the prefix of Kafka's schema registries: a zero byte, and the id in
// four bytes. Such a message is not JSON, and its error says why.
std::optional<std::uint32_t> schema_id_of(std::string_view message) {
  constexpr std::size_t kFraming = 5;
  // UTF-16 also begins with a zero byte, but no registry has millions of schemas.
  if (message.size() < kFraming || message[0] != 0 || message[1] != 0) return std::nullopt;
  std::uint32_t id = 0;
  for (const char byte : message.substr(1, kFraming - 1)) id = id << 8U | static_cast<unsigned char>(byte);
  return id;
}

std::string why_invalid(simdjson::error_code error, const JsonReader::Text& text) {
  const bool is_line = text.line > 0;
  if (const auto schema = is_line ? std::nullopt : schema_id_of(text.json)) {
    return "it has the framing of a schema registry: a zero byte, and the id of the schema " + std::to_string(*schema) +
           ". If JSON follows, skip these five bytes with substr(5). For Avro and Protobuf, use parse_avro() or "
           "parse_protobuf() of penstock/schemas.hpp";
  }
  if (error == simdjson::UTF8_ERROR)
    return is_line ? "it is not UTF-8. Set the option encoding, such as \"latin1\"" : "it is not UTF-8";
  if (error == simdjson::DEPTH_ERROR) return "it has more than 1024 levels";
  if (error == simdjson::NUMBER_ERROR) return "it is not valid JSON, or has a number that is too large";
  const bool is_open = text.json.ends_with('[') || text.json.ends_with('{') || text.json.ends_with(',');
  return is_line && is_open
             ? "it is not valid JSON. JSON Lines has one whole value on each line, without commas between them"
             : "it is not valid JSON";
}

}  // namespace

struct JsonReader::Parser : dom::parser {};

JsonReader::JsonReader() : parser_(std::make_unique<Parser>()) { load_simdjson(); }
JsonReader::~JsonReader() = default;

void JsonReader::read(const Text& text, const Shape& shape, void* to, const JsonKeys& keys, MissingKeys* missing) {
  dom::element root;
  bool has_nan = false;
  // The last argument makes simdjson copy a text that has no padding.
  if (const auto error = parser_->parse(text.json.data(), text.json.size(), !text.is_padded).get(root)) {
    const MendedJson mended = mend_json(text.json);
    if (mended.text == text.json || parser_->parse(mended.text).get(root) != simdjson::SUCCESS)
      throw text.origin.error(text.line, text.json, "", why_invalid(error, text));
    has_nan = mended.has_nan;
    if (has_nan && !keys.usual().allow_nan) {
      throw text.origin.error(text.line, text.json, "",
                              "NaN is not valid JSON, and neither is Infinity. To read them, set the option allow_nan");
    }
  }
  if (text.line > 0 && root.is_array() && shape.kind == Shape::Kind::kStruct) {
    throw text.origin.error(text.line, text.json, "",
                            "it is an array, but JSON Lines has one object on each line. `jq -c .[]` converts it");
  }
  NumberTexts numbers(text.json, root);
  try {
    ValueReader(keys.usual(), has_nan, numbers).read_root(root, shape, to, {keys, text}, missing);
  } catch (const Mismatch& mismatch) {
    throw text.origin.error(text.line, text.json, mismatch.path, mismatch.why);
  }
}

bool JsonReader::try_to_read(const Text& text, const Shape& shape, void* to, const JsonKeys& keys) {
  dom::element root;
  if (parser_->parse(text.json.data(), text.json.size(), !text.is_padded).get(root) != simdjson::SUCCESS) return false;
  NumberTexts numbers(text.json, root);
  try {
    ValueReader(keys.usual(), false, numbers).read_root(root, shape, to, {keys, text}, nullptr);
    return true;
  } catch (...) {  // read() reports the error at the turn of this record
    return false;
  }
}

void read_json(std::string_view text, const Shape& shape, void* value, const ParseJsonOptions* options,
               const CsvMembers& keys) {
  // These two objects are never destroyed, so that parse_json() also works while the program exits.
  static const auto& origin = *new RecordOrigin{"parse_json()", "", "key"};
  static const auto& usual = *new JsonKeys;
  static thread_local JsonReader kept;
  std::optional<JsonReader> own;
  JsonReader& reader = text.size() <= kLargestKeptText ? kept : own.emplace();
  const JsonReader::Text given{text.empty() ? "" : text, false, origin, 0};
  if (options == nullptr) return reader.read(given, shape, value, usual);
  reader.read(given, shape, value, JsonKeys(origin.subject, shape, keys, *options, false));
}

}  // namespace penstock::detail
