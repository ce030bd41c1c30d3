#include "runtime/parquet/path_columns.hpp"

#include <charconv>
#include <cstring>
#include <filesystem>
#include <optional>
#include <string_view>

#include "runtime/formats/cells.hpp"
#include "runtime/parquet/column_reader.hpp"

namespace penstock::detail {
namespace {

std::string without_percent_codes(std::string_view text) {
  std::string plain;
  while (!text.empty()) {
    unsigned code = 0;
    const bool is_code = text.size() >= 3 && text[0] == '%' &&
                         std::from_chars(text.data() + 1, text.data() + 3, code, 16).ptr == text.data() + 3;
    plain += is_code ? static_cast<char>(code) : text[0];
    text.remove_prefix(is_code ? 3 : 1);
  }
  return plain;
}

// The innermost folder wins.
std::optional<std::string> value_in_path(const std::string& path, std::string_view name) {
  std::optional<std::string> value;
  for (const auto& folder : std::filesystem::path(path).lexically_normal().parent_path()) {
    const std::string_view text = folder.native();
    const std::size_t sign = text.find('=');
    if (sign != std::string_view::npos && is_same_name(without_percent_codes(text.substr(0, sign)), name))
      value = text.substr(sign + 1);
  }
  return value;
}

}  // namespace

std::function<void(char* record)> path_column(const std::string& path, const MemberShape& member) {
  const Shape& whole = member.shape();
  const bool is_optional = whole.kind == Shape::Kind::kOptional;
  const Shape& shape = is_optional ? whole.item() : whole;
  const std::optional<std::string> coded = value_in_path(path, member.name);
  if (!coded || shape.kind >= Shape::Kind::kOptional) return nullptr;
  const std::string text = without_percent_codes(*coded);
  const bool is_null = *coded == "__HIVE_DEFAULT_PARTITION__" || (!is_text(shape) && means_nothing(text, shape));
  if (is_null && is_optional) return [&whole, offset = member.offset](char* record) { whole.clear(record + offset); };

  alignas(std::uint64_t) std::array<std::byte, sizeof(std::uint64_t)> bytes{};
  Habits habits{.assumed = Habits::kPoint};
  const Refusal why = is_null ? "means null. To allow that, make the member a std::optional"
                      : shape.kind == Shape::Kind::kString ? nullptr
                                                           : read_cell(text, shape, bytes.data(), Spelling(), habits);
  if (why != nullptr) throw Misfit{std::string(member.name), quoted_start(text) + " in the name of its folder " + why};
  const auto fill = [&shape, text, bytes](void* /*key*/, void* to) {
    if (shape.kind == Shape::Kind::kString) {
      *static_cast<std::string*>(to) = text;
    } else {
      std::memcpy(to, bytes.data(), shape.size);
    }
  };
  return [&whole, is_optional, fill, offset = member.offset](char* record) {
    is_optional ? whole.add(record + offset, fill) : fill(nullptr, record + offset);
  };
}

}  // namespace penstock::detail
