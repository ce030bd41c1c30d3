// Lets each new shard pick its own rows when the number of shards changes. While a job runs, it also checks that the
// keys of a node are those of the exchange before it, because only then can its rows be divided.
//
// Besides reshard_spec.hpp, this file implements the functions of SavedState, SavesCall and shard_keys.hpp that concern
// a change of the number of shards.
#include "runtime/state/reshard/reshard_spec.hpp"

#include <algorithm>
#include <new>

#include "penstock/error.hpp"
#include "runtime/state/saves_call.hpp"

namespace penstock {
namespace detail {

void RoutedKeys::add(std::uint64_t key_hash) {
  if (!may_have(key_hash)) seen[key_hash / 64 % kWordsOfSeen] |= std::uint64_t{1} << key_hash % 64;
}

bool RoutedKeys::may_have(std::uint64_t key_hash) const {
  return seen.empty() || (seen[key_hash / 64 % kWordsOfSeen] >> key_hash % 64 & 1U) != 0;
}

// If an earlier run has confirmed the loaded keys, they count as having passed the exchange.
void KeyPlacement::note_loaded(std::uint64_t hash) {
  if (is_in_doubt) return;
  for (const auto& each : routes) each->add(hash);
  ++seen_minus_unseen;
}

void KeyPlacement::note_changed(std::uint64_t hash) {
  // With a direct exchange, saved_rows.cpp compares the keys exactly, so no count is needed.
  if (routes.empty() || is_direct) return;
  seen_minus_unseen += std::ranges::any_of(routes, [hash](const auto& each) { return each->may_have(hash); }) ? 1 : -1;
  is_in_doubt = false;
}

void KeyPlacement::check(const void* key) {
  if (shard.index != shard_of_hash(key_hash(key), shard.count)) has_stray_key = true;
}

// If one exchange feeds another, both may be delivering at once. The hash is then ambiguous, so none is returned.
std::optional<std::uint64_t> KeyPlacement::route() const {
  const auto delivers = [](const auto& each) { return each->hash.has_value(); };
  if (!is_direct || changes_other_keys || std::ranges::count_if(routes, delivers) != 1) return std::nullopt;
  return (*std::ranges::find_if(routes, delivers))->hash;
}

void offer_reshard_mode(SavedState& saved, ReshardMode mode) {
  if (StateSpec* const spec = spec_of(saved)) spec->reshard.offered = mode;
}

bool is_merging(const SavedState& saved) {
  const ReshardInput* const input = SavesCall::of(saved).reshard_input;
  return input != nullptr && input->is_merging;
}

void declare_runs_empty(SavedState& saved) { offer_reshard_mode(saved, ReshardMode::kNothing); }

void declare_only_table(SavedState& saved) {
  if (StateSpec* const spec = spec_of(saved)) spec->reshard.has_only_table = true;
}

void delay_reshard(SavedState& saved, const char* why) {
  if (saved.is_saving()) SavesCall::of(saved).changes->obstacle.delay = why;
}

// During a reshard, a key of another shard marks its row as foreign, so that the node skips it. At any other time, such
// a key is stray.
void SavesCall::note_row_key(std::uint64_t hash) {
  row_hash = hash;
  // `in` is set while the node loads. The barrier 0 is the snapshot that persist() takes before any element passes.
  if (in != nullptr) state.placement->note_loaded(hash);
  if (barrier > 0) state.placement->note_changed(hash);
  if (state.context.shard.index == shard_of_hash(hash, state.context.shard.count)) return;
  (reshard_input != nullptr ? is_foreign_row : state.placement->has_stray_key) = true;
}

}  // namespace detail

void SavedState::divides_by(detail::KeyHash hash) {
  detail::offer_reshard_mode(*this, hash != nullptr ? detail::ReshardMode::kKeys : detail::ReshardMode::kRefused);
  if (call_.is_describing()) call_.state.spec.reshard.key_hash = hash;
}

// If the key function throws, the row has no hash. Its element will fail later, and must fail in only one shard, so
// shard 0 takes the row.
void SavedState::row_key(absl::FunctionRef<std::uint64_t()> hash) {
  if (!call_.state.placement) return;
  try {
    call_.note_row_key(hash());
  } catch (const std::bad_alloc&) {
    throw;
  } catch (...) {
    call_.is_foreign_row = call_.reshard_input != nullptr && call_.state.context.shard.index != 0;
  }
}

void SavedState::require_room(std::size_t keys, std::size_t max_keys) const {
  if (keys <= max_keys || !detail::is_merging(*this)) return;
  throw Error("this new shard gets " + std::to_string(keys) + " keys, and would evict all but " +
              std::to_string(max_keys) + ". Raise max_keys");
}

bool SavedState::is_foreign_row() const { return call_.is_foreign_row; }

void SavedState::counter(std::uint64_t& counter) { counter = std::max(counter, number(counter)); }

}  // namespace penstock
