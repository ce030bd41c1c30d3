#include "runtime/state/reshard/reshard_spec.hpp"

#include <algorithm>
#include <new>

#include "penstock/error.hpp"
#include "runtime/state/state_work.hpp"

namespace penstock {
namespace detail {

void RoutedKeys::add(std::uint64_t key_hash) {
  if (!may_have(key_hash)) seen[key_hash / 64 % kWordsOfSeen] |= std::uint64_t{1} << key_hash % 64;
}

bool RoutedKeys::may_have(std::uint64_t key_hash) const {
  return seen.empty() || (seen[key_hash / 64 % kWordsOfSeen] >> key_hash % 64 & 1U) != 0;
}

void KeyPlacement::note_loaded(std::uint64_t hash) {
  if (is_in_doubt) return;
  for (const auto& each : routes) each->add(hash);
  ++seen_minus_unseen;
}

void KeyPlacement::note_changed(std::uint64_t hash) {
  if (routes.empty() || is_direct) return;
  seen_minus_unseen += std::ranges::any_of(routes, [hash](const auto& each) { return each->may_have(hash); }) ? 1 : -1;
  is_in_doubt = false;
}

// If one exchange feeds another, both may be delivering.
std::optional<std::uint64_t> KeyPlacement::route() const {
  const auto delivers = [](const auto& each) { return each->hash.has_value(); };
  if (!is_direct || std::ranges::count_if(routes, delivers) != 1) return std::nullopt;
  return (*std::ranges::find_if(routes, delivers))->hash;
}

void offer_reshard_mode(SavedState& saved, ReshardMode mode) {
  if (saved.work().is_describing()) saved.work().form.reshard.offered = mode;
}

bool is_merging(const SavedState& saved) {
  return saved.work().reshard_input != nullptr && saved.work().reshard_input->is_merging;
}

void declare_runs_empty(SavedState& saved) { offer_reshard_mode(saved, ReshardMode::kNothing); }

void declare_only_table(SavedState& saved) {
  if (saved.work().is_describing()) saved.work().form.reshard.has_only_table = true;
}

void delay_reshard(SavedState& saved, const char* why) {
  if (saved.is_saving()) saved.work().changes->obstacle.delay = why;
}

void StateWork::note_row_key(std::uint64_t hash) {
  row_hash = hash;
  if (in != nullptr) form.reshard.placement->note_loaded(hash);
  if (barrier > 0) form.reshard.placement->note_changed(hash);
  if (form.shard.index == shard_of_hash(hash, form.shard.count)) return;
  (reshard_input != nullptr ? is_foreign_row : form.reshard.placement->has_stray_key) = true;
}

}  // namespace detail

void SavedState::divides_by(detail::KeyHash hash) {
  detail::offer_reshard_mode(*this, hash != nullptr ? detail::ReshardMode::kKeys : detail::ReshardMode::kRefused);
  if (work_.is_describing()) work_.form.reshard.key_hash = hash;
}

// An element whose key function throws will fail, and must do so in only one shard.
void SavedState::row_key(absl::FunctionRef<std::uint64_t()> hash) {
  if (!work_.form.reshard.placement) return;
  try {
    work_.note_row_key(hash());
  } catch (const std::bad_alloc&) {
    throw;
  } catch (...) {
    work_.is_foreign_row = work_.reshard_input != nullptr && work_.form.shard.index != 0;
  }
}

void SavedState::require_room(std::size_t keys, std::size_t max_keys) const {
  if (keys <= max_keys || !detail::is_merging(*this)) return;
  throw Error("this new shard gets " + std::to_string(keys) + " keys, and would evict all but " +
              std::to_string(max_keys) + ". Raise max_keys");
}

bool SavedState::is_foreign_row() const { return work_.is_foreign_row; }

void SavedState::counter(std::uint64_t& counter) { counter = std::max(counter, number(counter)); }

}  // namespace penstock
