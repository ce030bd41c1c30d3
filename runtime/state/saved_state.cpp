// Implements SavedState, through which a node writes its state into a snapshot and reads it back after a restart.
//
// persist() calls a node's saves() first to *describe* the state, then to load it, and then for each snapshot. So each
// function of SavedState acts by the mode of its SavesCall (saves_call.hpp). The describing call records each type and
// setting as a *slot*. Later calls must ask for the same slots in the same order, and pass values by the numbers of
// their slots.
//
// This file also implements the small functions of state_spec.hpp, state_context.hpp, shard_keys.hpp and
// key_samples.hpp that need the SavesCall.
#include "penstock/saved_state.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "penstock/detail/graph/backlog.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "penstock/detail/state/shard_keys.hpp"
#include "penstock/detail/tasks/module.hpp"
#include "penstock/error.hpp"
#include "runtime/state/saves_call.hpp"

namespace penstock {
namespace detail {
namespace {

// Returns the node before this inlet if it delivers the encoded elements of a distributed stream, or else null.
EncodedElements* encoded_elements_before(Upstreams& inlet) {
  const MutexLock lock(shape_mutex());
  const std::vector<OutletBase*> from = inlet.from();
  return from.empty() ? nullptr : dynamic_cast<EncodedElements*>(&from.front()->node());
}

std::size_t add_slot(SavesCall& call, StateSlot slot) {
  std::ranges::replace(slot.signature, '\n', ' ');
  call.state.has_state = true;
  call.state.slots.push_back(std::move(slot));
  return call.state.slots.size() - 1;
}

// Returns the number of the next slot that is no setting.
std::size_t next_slot(SavesCall& call, const std::type_info* type) {
  const std::vector<StateSlot>& slots = call.state.slots;
  while (call.next_slot < slots.size() && slots[call.next_slot].is_setting) ++call.next_slot;
  if (call.next_slot == slots.size() || (type != nullptr && *slots[call.next_slot].type.info != *type))
    throw Error("its saves() must make the same calls each time. Keep a whole container instead of its elements");
  return call.next_slot++;
}

// Saves or loads a value that needs no slot, such as a number or a text.
template <class T>
void transfer_plain(SavesCall& call, T& value) {
  if (call.is_describing()) call.state.has_state = true;
  if (call.in == nullptr) return encode(value, call.out->bytes);
  if (!call.in->read(value)) call.check_input(false);
}

// Makes `all` also run `work`, after the work that it has already.
void add_commit_work(std::function<void()>& all, std::function<void()> work) {
  if (!work) return;
  all = [earlier = std::move(all), work = std::move(work)] {
    if (earlier) earlier();
    work();
  };
}

}  // namespace

void SavesCall::check_input(bool is_valid) const {
  if (const std::string error = in->error(); !error.empty() || !is_valid)
    throw Error("the saved state cannot be decoded: " + (error.empty() ? "it is invalid" : error));
}

void SavesCall::note_key(std::string_view encoded) const {
  if (state.key_sample) state.key_sample->add(encoded);
}

StateSpec* spec_of(SavedState& saved) {
  SavesCall& call = SavesCall::of(saved);
  return call.is_describing() ? &call.state.spec : nullptr;
}

const StateContext& context_of(const SavedState& saved) { return SavesCall::of(saved).state.context; }

std::shared_ptr<void> share_among_nodes(SavedState& saved, const std::string& name, std::shared_ptr<void> offered) {
  SharedByNodes* const shared = SavesCall::of(saved).shared;
  if (shared == nullptr) return offered;
  return shared->try_emplace(name, std::move(offered)).first->second;
}

void sample_encoded_key(SavedState& saved, std::string_view key) { SavesCall::of(saved).note_key(key); }

void declare_no_key(SavedState& saved) {
  if (StateSpec* const spec = spec_of(saved)) spec->has_no_key = true;
}

bool works_in_another_shard(SavedState& saved) {
  return context_of(saved).is_only_in_first_shard && saved.shard().index != 0;
}

bool compares_keys_with_exchange(SavedState& saved) { return SavesCall::of(saved).state.placement != nullptr; }

void PassingKeys::saves(SavedState& saved) {
  NodeState& state = SavesCall::of(saved).state;
  const auto slot = std::ranges::find_if(state.slots, &StateSlot::is_key);
  if (!state.key_sample || slot == state.slots.end()) return;
  sample_ = state.key_sample;
  encode_ = slot->type.write;
}

void PassingKeys::sample(const void* key) const {
  std::string encoded;
  encode_(key, encoded);
  sample_->add(encoded);
  if (sample_->check_passing) sample_->check_passing(key);
}

}  // namespace detail

bool SavedState::is_loading() const { return call_.in != nullptr; }

bool SavedState::is_saving() const { return call_.is_saving(); }

const std::string& SavedState::state_file() const {
  if (call_.state.context.lease)
    throw Error("it keeps files beside the state file, so its state cannot be in PostgreSQL");
  return call_.state.context.state_file;
}

void SavedState::before_commit(std::function<void()> work) {
  if (call_.is_describing()) call_.state.has_state = true;
  if (is_saving()) detail::add_commit_work(call_.changes->before_commit, std::move(work));
}

void SavedState::after_commit(std::function<void()> work) {
  if (call_.is_describing()) call_.state.has_state = true;
  if (is_saving()) detail::add_commit_work(call_.changes->after_commit, std::move(work));
}

void SavedState::needs_local_files(const std::string& path) {
  if (call_.is_describing()) call_.state.spec.local_files.push_back(path);
}

Shard SavedState::shard(Shard own) {
  if (call_.is_describing()) call_.state.spec.own_shard = own;
  return call_.state.context.takes_shard ? call_.state.context.shard : own;
}

Shard SavedState::shard() const { return call_.state.context.shard; }

void SavedState::when_durable(std::function<void()> notice) {
  if (call_.is_describing()) {
    call_.state.has_state = true;
    if (call_.node().loop() == nullptr)
      call_.state.spec.refusal = "needs a loop for when_durable(). Call need_loop() in start()";
  }
  if (!call_.is_saving()) return;
  detail::snapshot_of(*this).when_over([notice = std::move(notice)](detail::SnapshotResult result) {
    if (result == detail::SnapshotResult::kDurable) notice();
  });
}

// Returns the slot for values of this type. The describing call adds that slot, and later calls only find it again.
std::size_t SavedState::declare(const detail::StoredType& type, detail::Upstreams* inlet) {
  if (!call_.is_describing()) return detail::next_slot(call_, type.info);
  if (type.signature != nullptr) return detail::add_slot(call_, {type.signature(), type});
  // A type without a signature cannot be encoded here. If it is the element of a distributed stream, the node before
  // `inlet` saves the values. Otherwise persist() will refuse this node.
  detail::EncodedElements* const encoded =
      type.is_encoded && inlet != nullptr ? detail::encoded_elements_before(*inlet) : nullptr;
  if (encoded == nullptr) {
    if (call_.state.spec.refusal.empty()) {
      const std::string cause = type.loss != detail::Loss::kNone
                                    ? std::string(": ") + detail::text_of_loss(type.loss)
                                    : ". Use plain structs and standard containers, or see codec.hpp";
      call_.state.spec.refusal =
          "stores values of type " + detail::name_of_class(*type.info, "") + ", which cannot be encoded" + cause;
    }
    return detail::add_slot(call_, {"?", type});
  }
  if (const std::string key = encoded->key_signature(); !key.empty()) setting("key", key);
  return detail::add_slot(call_, {encoded->element_signature(), type, encoded});
}

void SavedState::declare_keys(std::size_t slot, detail::KeyHash hash) {
  if (!call_.is_describing()) return;
  divides_by(hash);
  call_.state.slots[slot].is_key = true;
}

std::size_t SavedState::encoded_type(std::string signature) {
  return call_.is_describing() ? detail::add_slot(call_, {std::move(signature)}) : detail::next_slot(call_, nullptr);
}

void SavedState::setting(std::string_view name, std::string_view text) {
  if (call_.is_describing())
    detail::add_slot(call_, {.signature = std::string(name).append(" = ").append(text), .is_setting = true});
}

void SavedState::setting(std::string_view name, std::int64_t number) { setting(name, std::to_string(number)); }

void SavedState::added_setting(std::string_view name, std::int64_t number) {
  added_setting(name, std::to_string(number));
}

void SavedState::added_setting(std::string_view name, std::string_view text) {
  setting(name, text);
  if (call_.is_describing()) call_.state.slots.back().may_be_missing = true;
}

// A new shard that merges the states of several former shards takes the smallest of their watermarks.
void SavedState::watermark(detail::EventNanos& watermark) {
  // The store ignores these offsets when it tests whether a snapshot has changes.
  if (call_.is_saving()) call_.changes->watermarks_in_state.push_back(call_.out->bytes.size());
  numbers(watermark);
  if (is_loading()) watermark = call_.state.unless_too_late(watermark);
  if (!detail::is_merging(*this)) return;
  std::vector<detail::EventNanos>& smallest = call_.reshard_input->watermarks;
  const std::size_t index = call_.reshard_input->next_watermark++;
  if (index == smallest.size()) smallest.push_back(watermark);
  watermark = smallest[index] = std::min(smallest[index], watermark);
}

// Most rows have several numbers. With all calls inlined, each is a single copy of eight bytes.
[[gnu::flatten]] std::uint64_t SavedState::number(std::uint64_t now) {
  detail::transfer_plain(call_, now);
  return now;
}

std::size_t SavedState::count(std::size_t now) {
  if (!is_loading()) return number(now);
  // Each item takes at least one byte, so a count that exceeds the remaining bytes is invalid.
  if (!call_.in->length(now, 1)) call_.check_input(false);
  return now;
}

bool SavedState::flag(bool now) {
  detail::transfer_plain(call_, now);
  return now;
}

bool SavedState::has_more() const { return !is_loading() || call_.in->left() > 0; }

void SavedState::index(std::uint64_t& index) {
  numbers(index);
  if (call_.is_saving()) call_.changes->position = "element " + std::to_string(index);
}

void SavedState::text(std::string& text) { detail::transfer_plain(call_, text); }

// A time of the loop's clock means nothing in another process, so it is saved as a time of the wall clock. The offset
// between both clocks is kept until it is wrong by more than kJitter. So an unchanged time gives the same bytes in each
// snapshot, and the store can skip the snapshots of an idle stream.
void SavedState::time(TimePoint& time) {
  // Times are limited to 100 years from now, so that the sums below cannot overflow.
  constexpr Duration kFarthest = std::chrono::hours{24 * 365 * 100};
  constexpr Duration kJitter = std::chrono::milliseconds{50};
  const Loop& loop = *call_.node().loop();
  const TimePoint now = loop.now();
  const Duration measured = loop.wall_time().time_since_epoch() - now.time_since_epoch();
  std::optional<Duration>& offset = call_.state.clock_offset;
  if (!offset || std::chrono::abs(*offset - measured) > kJitter) offset = measured;
  const Duration wall = now.time_since_epoch() + *offset;
  Duration saved = time < now - kFarthest   ? Duration::min()
                   : time > now + kFarthest ? Duration::max()
                                            : wall + (time - now);
  detail::transfer_plain(call_, saved);
  if (is_loading()) time = now + (std::clamp(saved, wall - kFarthest, wall + kFarthest) - wall);
}

void SavedState::due_time(TimePoint& time, bool has_timeout) {
  // flag() returns whether the saved state has a time. If the program has removed the timeout since, that time is
  // skipped.
  if (flag(has_timeout)) {
    if (has_timeout) {
      this->time(time);
    } else {
      number(0);
    }
  }
}

void SavedState::backlog(detail::Backlog& backlog, std::size_t stored) {
  detail::Backlog::Watermarks watermarks = backlog.watermarks_among(stored);
  watermarks.resize(count(watermarks.size()));
  for (auto& [before, time] : watermarks) numbers(before, time);
  if (is_loading()) backlog.restore(call_.node(), stored, watermarks);
}

void SavedState::require(bool is_consistent) const {
  if (is_loading() && !is_consistent) throw Error("the saved state contradicts itself");
}

// Saves or loads one value of a slot. If the value is a key, it is also added to the node's KeySample, and
// note_row_key() checks that it belongs to this shard.
void SavedState::value(std::size_t slot, void* value) {
  if (call_.is_describing()) return;
  const detail::StateSlot& of = call_.state.slots[slot];
  const bool has_row_key = of.is_key && call_.state.placement;
  call_.has_values = true;
  if (of.encoded != nullptr) return of.encoded->transfer(value, *this, slot);
  if (call_.in == nullptr) {
    if (!has_row_key && !call_.state.key_sample) return of.type.write(value, call_.out->bytes);
    const std::size_t begin = call_.out->bytes.size();
    of.type.write(value, call_.out->bytes);
    if (of.is_key) call_.note_key(std::string_view(call_.out->bytes).substr(begin));
    if (has_row_key) call_.note_row_key(call_.state.spec.reshard.key_hash(value));
    return;
  }
  // Load the value. If the user has upgraded its type, convert the old bytes first.
  if (of.conversion == nullptr) {
    if (!of.type.read(*call_.in, value)) call_.check_input(false);
  } else {
    std::string converted;
    of.conversion->convert(*call_.in, converted);
    Decoder in(converted);
    if (converted.empty() || !of.type.read(in, value)) call_.check_input(false);
  }
  if (has_row_key) call_.note_row_key(call_.state.spec.reshard.key_hash(value));
  // The sample needs the bytes of the key in its present type, so the key is encoded again.
  if (!of.is_key || !call_.state.key_sample || call_.is_foreign_row) return;
  std::string key;
  of.type.write(value, key);
  call_.note_key(key);
}

std::string SavedState::upgraded(std::size_t slot, std::string value) const {
  const detail::Conversion* const conversion = call_.state.slots[slot].conversion;
  if (conversion == nullptr) return value;
  Decoder in(value);
  std::string converted;
  conversion->convert(in, converted);
  if (converted.empty()) call_.check_input(false);
  return converted;
}

}  // namespace penstock
