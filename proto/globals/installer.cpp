#include "proto/globals/installer.hpp"

#include <ctime>
#include <utility>

#include "penstock/detail/tasks/shared_values.hpp"
#include "penstock/error.hpp"
#include "proto/globals/baseline.hpp"
#include "proto/globals/capture.hpp"
#include "proto/globals/generators.hpp"
#include "proto/globals/traps.hpp"

namespace penstock::proto_globals {
namespace {

const std::time_t time_of_loading = std::time(nullptr);

// An unused engine begins with its seed. If that is time(), other processes have started in the same second. The range is
// short, because a random seed within it causes a refusal.
bool is_recent_time(Word seed) {
  constexpr Word kLongestStart = 3600;  // seconds in which earlier initialisers may have run
  return seed >= static_cast<Word>(time_of_loading) - kLongestStart && seed <= static_cast<Word>(std::time(nullptr));
}

}  // namespace

bool is_generator(const SentVariable& sent) {
  return sent.message->is_generator() || !Generator::twisters_in(sent.variable->range(), "").empty();
}

std::shared_ptr<const v1::GlobalBlock> value_of(const v1::GlobalVariable& message) {
  std::shared_ptr<const v1::GlobalBlock> value;
  if (message.has_value()) value = std::make_shared<const v1::GlobalBlock>(message.value());
  if (!message.broadcast().empty()) {
    const auto decode = [](Decoder in) -> detail::DecodedValue {
      auto block = std::make_shared<v1::GlobalBlock>();
      std::string_view bytes;
      if (!in.view(bytes) || !block->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) block->Clear();
      return block;
    };
    value = std::static_pointer_cast<const v1::GlobalBlock>(
        detail::shared_value(message.broadcast(), &detail::SharedType<v1::GlobalBlock>::tag, decode));
  }
  if (value && (value->bytes().size() != message.size() || !is_sound(*value)))
    throw Error("the value of the global variable '" + message.name() + "' cannot be read");
  return value;
}

const Variable* Installer::find(const v1::GlobalVariable& message) {
  const Module* const module = module_with(message.module());
  if (module == nullptr) return nullptr;
  const Word address = module->loaded.base + message.offset();
  if (const Variable* const named = module->variable_at(address);
      named != nullptr && named->address == address && named->size == message.size())
    return named;
  // Either the client or this process is stripped.
  if (!module->data.contains(address) || message.size() > module->data.end - address) return nullptr;
  const auto [found, is_new] = pieces_.try_emplace({address, message.size()}, Symbol{address, message.size()}, *module);
  if (is_new) found->second.baseline = module->is_stripped() ? Baseline::of_piece(found->second) : nullptr;
  return &found->second;
}

bool Installer::has(const SentVariable& sent) const {
  const auto found = states_.find(sent.variable);
  return found != states_.end() && found->second.version == sent.message->version();
}

std::string Installer::install(const SentVariable& sent, bool frees) {
  const v1::GlobalVariable& message = *sent.message;
  const Variable& variable = *sent.variable;
  if (has(sent) && message.refusal().empty()) return "";
  const bool is_whole = message.addresses().empty() && message.refusal().empty();
  if (const auto found = states_.find(&variable);
      found != states_.end() && found->second.is_of_set_up &&
      ((!is_whole && !message.outdates_set_up()) || (found->second.is_unique && is_generator(sent)))) {
    found->second.written.undo(frees);
    found->second.version = message.version();
    return "";
  }
  if (!message.refusal().empty()) return message.refusal();
  // A map that the program has cleared looks like an unchanged one, but this process still has the entries.
  if (message.outdates_set_up() && message.is_initial() && is_of_set_up(variable)) return cannot_be_sent(message);
  const std::shared_ptr<const v1::GlobalBlock> value = value_of(message);
  if (!set_traps(message)) return cannot_be_sent(message);
  State& state = states_[&variable];
  const bool replaces = value && !message.is_initial() && variable.is_constructed();
  if (!replaces) state.written.undo(frees);
  state = {.version = message.version(),
           .written = std::move(state.written),
           .is_of_set_up = state.is_of_set_up && is_whole};
  if (!value) return "";
  if (variable.is_constructed()) {
    write(sent, *value, state, frees);
    if (message.is_in_static() && !message.is_initial()) state.waiting = value;
  } else if (notices_constructions()) {
    state.waiting = value;
  } else {
    // The value takes the place of the construction.
    constexpr char kConstructed = 1;
    state.written.write(variable.address, *value);
    copy_bytes(pointer_to(variable.guard), &kConstructed, 1);
  }
  return "";
}

// An initial value is only written if it differs, as one from the environment may. A generator or a counter keeps its own.
void Installer::write(const SentVariable& sent, const v1::GlobalBlock& value, State& state, bool frees) {
  const Variable& variable = *sent.variable;
  if (sent.message->is_initial()) {
    const Baseline* const baseline = variable.baseline;
    if (state.is_of_set_up || (baseline != nullptr && !baseline->is_current(variable)) ||
        has_value(variable.address, value))
      return;
    state.is_unique = is_generator(sent) ? !is_recent_time(number_at(variable.address)) : sent.message->is_assigned();
    if (state.is_unique) return;
    state.was_different = true;
  }
  state.written.write(variable.address, value, frees);
}

void Installer::note_construction(const SentVariable& sent) {
  const auto found = states_.find(sent.variable);
  if (found == states_.end() || !found->second.waiting) return;
  State& state = found->second;
  // A stripped module does not tell which variable was constructed.
  if (sent.message->is_in_static() && has_value(sent.variable->address, *state.waiting)) return;
  const std::shared_ptr<const v1::GlobalBlock> value =
      sent.message->is_in_static() ? state.waiting : std::move(state.waiting);
  state.written = {};
  write(sent, *value, state, /*frees=*/false);
}

void Installer::leave_to_set_up(const SentVariable& sent, bool has_entropy) {
  states_[sent.variable] = {.version = sent.message->version(), .is_of_set_up = true, .is_unique = has_entropy};
}

void Installer::undo_all() {
  for (auto& [variable, state] : states_) state.written.undo(/*frees=*/true);
  states_.clear();
}

}  // namespace penstock::proto_globals
