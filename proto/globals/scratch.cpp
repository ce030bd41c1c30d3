#include "proto/globals/scratch.hpp"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "proto/globals/baseline.hpp"

namespace penstock::proto_globals {
namespace {

using Type = v1::GlobalVariable::Type;

Range elements_of(const Variable& variable, Type type) {
  const Word first = number_at(variable.address);
  const Word second = number_at(variable.address + kWord);
  return {first, type == v1::GlobalVariable::STRING ? first + second + 1 : second};
}

}  // namespace

void Scratch::add(const Variable& variable, const v1::GlobalVariable& message) {
  // A large variable whose address the code only passes on is mostly a table that nothing changes.
  const Word most = message.is_assigned() ? Word{64} << 20 : Word{1} << 20;
  const bool is_container =
      (message.type() == v1::GlobalVariable::STRING || message.type() == v1::GlobalVariable::VECTOR_OF_NUMBERS) &&
      variable.is_constructed();
  const Range elements = is_container ? elements_of(variable, message.type()) : Range{};
  if (variable.size + (elements.end - elements.begin) > most) {
    is_complete_ = false;
    return;
  }
  const Baseline* const first = variable.baseline;
  saved_.push_back({&variable, is_container ? message.type() : v1::GlobalVariable::UNKNOWN, variable.is_constructed(),
                    first == nullptr || !first->has_same_bytes(variable), bytes_at(variable.address, variable.size),
                    bytes_at(elements.begin, elements.end - elements.begin)});
}

bool Scratch::has_changed(const Saved& saved) {
  return !has_bytes(saved.variable->address, saved.bytes) ||
         (!saved.elements.empty() && !has_bytes(number_at(saved.variable->address), saved.elements));
}

// Pointers cannot be restored, because their blocks may have been freed. But a string or vector can use its present block.
bool Scratch::can_restore(const Saved& saved) {
  const Variable& variable = *saved.variable;
  if (!saved.was_constructed) return false;
  if (saved.type != v1::GlobalVariable::UNKNOWN) {
    const Word first = number_at(variable.address);
    const Word third = number_at(variable.address + 2 * kWord);
    if (saved.type == v1::GlobalVariable::VECTOR_OF_NUMBERS) return third - first >= saved.elements.size();
    return (first == variable.address + 2 * kWord ? 2 * kWord : third + 1) >= saved.elements.size();
  }
  const auto is_address = [](Word word) { return may_be_address(word) && try_to_read(word, 1); };
  for (Word at = -variable.address % kWord; at + kWord <= variable.size; at += kWord) {
    if (is_address(number_in(saved.bytes, at)) || is_address(number_at(variable.address + at))) return false;
  }
  return true;
}

std::string Scratch::restore() const {
  std::vector<const Saved*> changed;
  for (const Saved& saved : saved_) {
    if (has_changed(saved)) changed.push_back(&saved);
  }
  // Another task may have initialised several variables lazily. These must all keep their values, or none of them.
  const bool restores_all =
      is_complete_ && std::ranges::all_of(changed, [](const Saved* each) { return can_restore(*each); });
  for (const Saved* const saved : changed) {
    const Variable& variable = *saved->variable;
    if (!restores_all && !saved->was_written) continue;
    const bool is_container = saved->type != v1::GlobalVariable::UNKNOWN;
    if (!can_restore(*saved)) {
      if (!is_container) continue;  // It is a cache or a counter of the process.
      return absl::StrCat("another task has changed the global variable '", variable.label(),
                          "' while this task waited for its own tasks. Keep the value in a local variable");
    }
    if (!is_container) {
      copy_bytes(pointer_to(variable.address), saved->bytes.data(), variable.size);
      continue;
    }
    const Word first = number_at(variable.address);
    const Word size = saved->elements.size();
    const Word second = saved->type == v1::GlobalVariable::STRING ? size - 1 : first + size;
    copy_bytes(pointer_to(first), saved->elements.data(), size);
    copy_bytes(pointer_to(variable.address + kWord), &second, kWord);
  }
  return "";
}

}  // namespace penstock::proto_globals
