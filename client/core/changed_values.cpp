// A task that runs again may give another result, for example because it draws random numbers. These members of the client's
// Core ensure that the program never sees both versions of such a value.
//
// A value is *seen* when it has come to the client, or when a result that was made of it has. Until then it may change,
// and all that was made of the old version is made again. Afterwards, a different version fails its readers.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "client/core/core.hpp"
#include "proto/value_checksum.hpp"

namespace penstock::client {

void Core::note_seen(const Input& input) {
  std::vector<const Input*> open;
  const auto note_parts = [&](const Input& of) {
    for (const Input::Part& part : of.parts) {
      Value& value = values_.stored.at(part.value);
      if (!std::exchange(value.is_seen, true) && !value.recipe.parts.empty()) open.push_back(&value.recipe);
    }
  };
  note_parts(input);
  while (!open.empty()) {
    const Input& recipe = *open.back();
    open.pop_back();
    note_parts(recipe);
  }
}

// Returns false if the result must not replace the lost value.
bool Core::accepts_remade(ValueId id, Value& value, const Result& result) {
  if (value.checksum == 0 || std::holds_alternative<FailurePtr>(result)) return true;
  const auto* const where = std::get_if<LocationPtr>(&result);
  const std::uint64_t checksum =
      where != nullptr ? (*where)->checksum : proto_values::checksum_of(std::get<std::string>(result));
  if (checksum == 0 || checksum == value.checksum) return true;
  if (value.is_seen) return false;
  value.checksum = checksum;
  outdate(id);
  return true;
}

// Invalidates the present version of a value, and of all values that were made of it.
void Core::outdate(ValueId first) {
  for (std::vector<ValueId> open{first}; !open.empty();) {
    const ValueId id = open.back();
    open.pop_back();
    Value& value = values_.stored.at(id);
    const unsigned version = value.state.version();
    if (std::exchange(value.valid_from, version + 1) > version && id != first) continue;
    if (value.state.lose(version)) free(value.state.where(), value.state.session());
    if (value.uses == 0) continue;
    const auto is_this = [id](const Input::Part& part) { return part.value == id; };
    for (const auto& [other, made] : values_.stored) {
      if (std::any_of(made.recipe.parts.begin(), made.recipe.parts.end(), is_this)) open.push_back(other);
    }
  }
}

// Whether a task or a read has used a version that has changed since.
bool Core::has_outdated_parts(const Input& input) const {
  return std::any_of(input.parts.begin(), input.parts.end(), [this](const Input::Part& part) {
    return part.version < values_.stored.at(part.value).valid_from;
  });
}

}  // namespace penstock::client
