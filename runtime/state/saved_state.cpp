#include "penstock/saved_state.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "penstock/detail/graph/backlog.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "penstock/detail/state/shard_keys.hpp"
#include "penstock/detail/tasks/module.hpp"
#include "penstock/error.hpp"
#include "runtime/state/state_work.hpp"

namespace penstock {
namespace detail {
namespace {

EncodedElements* encoded_elements_before(Upstreams& inlet) {
  const MutexLock lock(shape_mutex());
  const std::vector<OutletBase*> from = inlet.from();
  return from.empty() ? nullptr : dynamic_cast<EncodedElements*>(&from.front()->node());
}

std::size_t add_slot(StateWork& work, StateSlot slot) {
  std::ranges::replace(slot.signature, '\n', ' ');
  work.form.has_state = true;
  work.form.slots.push_back(std::move(slot));
  return work.form.slots.size() - 1;
}

// Returns the number of the next slot that is no setting.
std::size_t next_slot(StateWork& work, const std::type_info* type) {
  const std::vector<StateSlot>& slots = work.form.slots;
  while (work.next_slot < slots.size() && slots[work.next_slot].is_setting) ++work.next_slot;
  if (work.next_slot == slots.size() || (type != nullptr && *slots[work.next_slot].type.info != *type))
    throw Error("its saves() must make the same calls each time. Keep a whole container instead of its elements");
  return work.next_slot++;
}

template <class T>
void transfer_plain(StateWork& work, T& value) {
  if (work.is_describing()) work.form.has_state = true;
  if (work.in == nullptr) return encode(value, work.out->bytes);
  if (!work.in->read(value)) work.check_input(false);
}

void add_commit_work(std::function<void()>& all, std::function<void()> work) {
  if (!work) return;
  all = [earlier = std::move(all), work = std::move(work)] {
    if (earlier) earlier();
    work();
  };
}

}  // namespace

void StateWork::check_input(bool is_at_end) const {
  if (const std::string error = in->error(); !error.empty() || !is_at_end)
    throw Error("the saved state cannot be decoded: " + (error.empty() ? "it is invalid" : error));
}

void StateWork::note_key(std::string_view encoded) const {
  if (form.keys) form.keys->add(encoded);
}

void declare_no_key(SavedState& saved) {
  if (saved.work().is_describing()) saved.work().form.has_no_key = true;
}

bool works_in_another_shard(SavedState& saved) {
  return saved.work().form.is_only_in_first_shard && saved.shard().index != 0;
}

void PassingKeys::saves(SavedState& saved) {
  NodeForm& form = saved.work().form;
  const auto slot = std::ranges::find_if(form.slots, &StateSlot::is_key);
  if (!form.keys || slot == form.slots.end()) return;
  sample_ = form.keys;
  encode_ = slot->type.write;
}

void PassingKeys::sample(const void* key) const {
  std::string encoded;
  encode_(key, encoded);
  sample_->add(encoded);
  if (sample_->check_passing) sample_->check_passing(key);
}

// The flight is from the end of the snapshot on, because the elements that hold a snapshot up may wait for a drain().
void StateWork::when_over(std::function<void(OpenSnapshot::SnapshotResult)> notice) const {
  snapshot->tell_result([life = node.life(), weak = std::weak_ptr(node.context().domain->shared_loop()),
                         notice = std::move(notice)](OpenSnapshot::SnapshotResult result) {
    const std::shared_ptr<Loop> loop = weak.lock();
    if (!loop) return;
    loop->post(WhileAlive(life, [life, notice, result, flight = Flight(life->graph())] {
      try {
        notice(result);
      } catch (...) {
        life->graph()->report(std::current_exception());
      }
    }));
  });
}

}  // namespace detail

bool SavedState::is_loading() const { return work_.in != nullptr; }

bool SavedState::is_saving() const { return work_.is_saving(); }

const std::string& SavedState::state_file() const {
  if (work_.form.lease) throw Error("it keeps files beside the state file, so its state cannot be in PostgreSQL");
  return work_.form.state_file;
}

void SavedState::before_commit(std::function<void()> work) {
  if (work_.is_describing()) work_.form.has_state = true;
  if (is_saving()) detail::add_commit_work(work_.changes->before_commit, std::move(work));
}

void SavedState::after_commit(std::function<void()> work) {
  if (work_.is_describing()) work_.form.has_state = true;
  if (is_saving()) detail::add_commit_work(work_.changes->after_commit, std::move(work));
}

void SavedState::needs_local_files(const std::string& path) {
  if (work_.is_describing()) work_.form.local_files.push_back(path);
}

Shard SavedState::shard(Shard own) {
  if (work_.is_describing()) work_.form.own_shard = own;
  return work_.form.takes_shard ? work_.form.shard : own;
}

Shard SavedState::shard() const { return work_.form.shard; }

void SavedState::when_durable(std::function<void()> notice) {
  using SnapshotResult = detail::OpenSnapshot::SnapshotResult;
  if (work_.is_describing()) {
    work_.form.has_state = true;
    if (work_.node.loop() == nullptr)
      work_.form.refusal = "needs a loop for when_durable(). Call need_loop() in start()";
  }
  if (!work_.is_saving()) return;
  work_.when_over([notice = std::move(notice)](SnapshotResult result) {
    if (result == SnapshotResult::kDurable) notice();
  });
}

std::size_t SavedState::declare(const detail::StoredType& type, detail::Upstreams* inlet) {
  if (!work_.is_describing()) return detail::next_slot(work_, type.info);
  if (type.signature != nullptr) return detail::add_slot(work_, {type.signature(), type});
  detail::EncodedElements* const encoded =
      type.is_encoded && inlet != nullptr ? detail::encoded_elements_before(*inlet) : nullptr;
  if (encoded == nullptr) {
    if (work_.form.refusal.empty()) {
      work_.form.refusal = "stores values of type " + detail::name_of_class(*type.info, "") +
                           ", which cannot be encoded. Use plain structs and standard containers, or see codec.hpp";
    }
    return detail::add_slot(work_, {"?", type});
  }
  if (const std::string key = encoded->key_signature(); !key.empty()) setting("key", key);
  return detail::add_slot(work_, {encoded->element_signature(), type, encoded});
}

void SavedState::declare_keys(std::size_t slot, detail::KeyHash hash) {
  if (!work_.is_describing()) return;
  divides_by(hash);
  work_.form.slots[slot].is_key = true;
}

std::size_t SavedState::encoded_type(std::string signature) {
  return work_.is_describing() ? detail::add_slot(work_, {std::move(signature)}) : detail::next_slot(work_, nullptr);
}

void SavedState::setting(std::string_view name, std::string_view text) {
  if (work_.is_describing())
    detail::add_slot(work_, {.signature = std::string(name).append(" = ").append(text), .is_setting = true});
}

void SavedState::setting(std::string_view name, std::int64_t number) { setting(name, std::to_string(number)); }

void SavedState::added_setting(std::string_view name, std::int64_t number) {
  added_setting(name, std::to_string(number));
}

void SavedState::added_setting(std::string_view name, std::string_view text) {
  setting(name, text);
  if (work_.is_describing()) work_.form.slots.back().may_be_missing = true;
}

void SavedState::watermark(detail::EventNanos& watermark) {
  if (work_.is_saving()) work_.changes->watermarks_in_state.push_back(work_.out->bytes.size());
  numbers(watermark);
  if (is_loading()) watermark = work_.form.unless_too_late(watermark);
  if (!detail::is_merging(*this)) return;
  std::vector<detail::EventNanos>& smallest = work_.reshard_input->watermarks;
  const std::size_t index = work_.reshard_input->next_watermark++;
  if (index == smallest.size()) smallest.push_back(watermark);
  watermark = smallest[index] = std::min(smallest[index], watermark);
}

std::uint64_t SavedState::number(std::uint64_t now) {
  detail::transfer_plain(work_, now);
  return now;
}

std::size_t SavedState::count(std::size_t now) {
  if (!is_loading()) return number(now);
  if (!work_.in->length(now, 1)) work_.check_input(false);
  return now;
}

bool SavedState::flag(bool now) {
  detail::transfer_plain(work_, now);
  return now;
}

bool SavedState::has_more() const { return !is_loading() || work_.in->left() > 0; }

void SavedState::index(std::uint64_t& index) {
  numbers(index);
  if (work_.is_saving()) work_.changes->position = "element " + std::to_string(index);
}

void SavedState::text(std::string& text) { detail::transfer_plain(work_, text); }

// The same time gives the same bytes in each snapshot, unless the wall clock was set. Otherwise no stream would be idle.
void SavedState::time(TimePoint& time) {
  constexpr Duration kFarthest = std::chrono::hours{24 * 365 * 100};
  constexpr Duration kJitter = std::chrono::milliseconds{50};
  const Loop& loop = *work_.node.loop();
  const TimePoint now = loop.now();
  const Duration measured = loop.wall_time().time_since_epoch() - now.time_since_epoch();
  std::optional<Duration>& offset = work_.form.clock_offset;
  if (!offset || std::chrono::abs(*offset - measured) > kJitter) offset = measured;
  const Duration wall = now.time_since_epoch() + *offset;
  Duration saved = time < now - kFarthest   ? Duration::min()
                   : time > now + kFarthest ? Duration::max()
                                            : wall + (time - now);
  detail::transfer_plain(work_, saved);
  if (is_loading()) time = now + (std::clamp(saved, wall - kFarthest, wall + kFarthest) - wall);
}

void SavedState::due_time(TimePoint& time, bool has_timeout) {
  if (flag(has_timeout)) has_timeout ? this->time(time) : static_cast<void>(number(0));
}

void SavedState::backlog(detail::Backlog& backlog, std::size_t stored) {
  detail::Backlog::Watermarks watermarks = backlog.watermarks_among(stored);
  watermarks.resize(count(watermarks.size()));
  for (auto& [before, time] : watermarks) numbers(before, time);
  if (is_loading()) backlog.restore(work_.node, stored, watermarks);
}

void SavedState::require(bool is_consistent) const {
  if (is_loading() && !is_consistent) throw Error("the saved state contradicts itself");
}

void SavedState::value(std::size_t slot, void* value) {
  if (work_.is_describing()) return;
  const detail::StateSlot& of = work_.form.slots[slot];
  const bool has_row_key = of.is_key && work_.form.reshard.placement;
  work_.has_values = true;
  if (of.encoded != nullptr) return of.encoded->transfer(value, *this, slot);
  if (!is_loading()) {
    const std::size_t begin = work_.out->bytes.size();
    of.type.write(value, work_.out->bytes);
    if (of.is_key) work_.note_key(std::string_view(work_.out->bytes).substr(begin));
    if (has_row_key) work_.note_row_key(work_.form.reshard.key_hash(value));
    return;
  }
  if (of.conversion == nullptr) {
    if (!of.type.read(*work_.in, value)) work_.check_input(false);
  } else {
    std::string converted;
    of.conversion->convert(*work_.in, converted);
    Decoder in(converted);
    if (converted.empty() || !of.type.read(in, value)) work_.check_input(false);
  }
  if (has_row_key) work_.note_row_key(work_.form.reshard.key_hash(value));
  if (!of.is_key || !work_.form.keys || work_.is_foreign_row) return;
  std::string key;
  of.type.write(value, key);
  work_.note_key(key);
}

std::string SavedState::upgraded(std::size_t slot, std::string value) const {
  const detail::Conversion* const conversion = work_.form.slots[slot].conversion;
  if (conversion == nullptr) return value;
  Decoder in(value);
  std::string converted;
  conversion->convert(in, converted);
  if (converted.empty()) work_.check_input(false);
  return converted;
}

}  // namespace penstock
