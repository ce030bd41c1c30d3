#include "runtime/connectors/schemas/unchanged_values.hpp"

#include <cstddef>
#include <string>
#include <string_view>

#include "runtime/connectors/schemas/avro/plan.hpp"
#include "runtime/formats/numbers.hpp"

namespace penstock::schemas {
namespace {

// An array of UUIDs has this one, which is made from the MD5 of the placeholder.
constexpr std::string_view kUnavailableUuid = "b68a35a7-17ad-35b3-af2a-ae46edb4545a";

// An array or a map has the placeholder as its only item. Bytes and arrays of integers have one item for each of its letters.
bool is_placeholder(const Shape& shape, const void* value) {
  using Is = Shape::Kind;
  if (shape.kind == Is::kString) return shape.string_in(value) == kUnavailableValue;
  if (shape.kind == Is::kJson) return shape.text(value) == '"' + std::string(kUnavailableValue) + '"';
  if (shape.each == nullptr) return false;
  std::size_t items = 0;
  bool is_first_it = false;
  bool has_its_letters = true;
  const auto look_at_letter = [&](const Shape& of, const void* item) {
    has_its_letters = has_its_letters && items < kUnavailableValue.size() && of.kind >= Is::kChar &&
                      of.kind <= Is::kUnsigned && detail::load_integer(of, item) == kUnavailableValue[items];
  };
  shape.each(value, [&](const void* /*key*/, const void* item) {
    const Shape* of = &shape.item();
    if (of->kind == Is::kOptional) {
      const void* present = nullptr;
      of->each(item, [&present](const void* /*key*/, const void* inner) { present = inner; });
      if (present != nullptr) {
        of = &of->item();
        item = present;
      }
    }
    if (items == 0) {
      is_first_it = is_placeholder(*of, item) ||
                    (shape.kind == Is::kList && of->kind == Is::kString && of->string_in(item) == kUnavailableUuid);
    }
    look_at_letter(*of, item);
    ++items;
  });
  return items == 1 ? is_first_it : has_its_letters && items == kUnavailableValue.size();
}

}  // namespace

std::uint32_t unchanged_members(const Shape& shape, const void* row) {
  std::uint32_t unchanged = 0;
  std::uint32_t bit = 1;
  for (const detail::MemberShape& member : shape.members()) {
    if (is_placeholder(member.shape(), static_cast<const char*>(row) + member.offset)) unchanged |= bit;
    bit <<= 1U;
  }
  return unchanged;
}

}  // namespace penstock::schemas
