#include "proto/globals/watch.hpp"

#include <algorithm>
#include <atomic>
#include <optional>

#include <utility>

#include "absl/strings/str_cat.h"
#include "penstock/detail/codec/encoding.hpp"
#include "penstock/detail/tasks/libraries.hpp"
#include "penstock/detail/tasks/task_context.hpp"
#include "penstock/error.hpp"
#include "proto/globals/baseline.hpp"
#include "proto/globals/capture.hpp"
#include "proto/globals/code_references.hpp"
#include "proto/globals/instructions.hpp"
#include "proto/globals/surroundings.hpp"
#include "proto/random.hpp"
#include "runtime/tasks/program_events.hpp"

namespace penstock::proto_globals {
namespace {

using Clock = std::chrono::steady_clock;

// One value of a variable. The watches of a client share it, so that a large value is sent once.
struct Image {
  Capture captured;
  std::set<Word> pointers;  // as in Use
  std::shared_ptr<const void> broadcast;
  SentValue sent;

  mutable std::atomic<bool> is_superseded{false};  // by a set_up()

  bool has_small_change() const {
    return is_superseded.load(std::memory_order_relaxed) || !captured.trace.are_small_parts_same();
  }
  bool is_current() const { return !has_small_change() && captured.trace.are_large_parts_same(); }
};
using ImagePtr = std::shared_ptr<const Image>;

enum class Role : std::uint8_t { kTask, kPinnedTask, kSetUp };

class VariableWatch;

// The watches that have not compared their large variables for the last task.
struct Overdue {
  detail::Mutex mutex;
  std::vector<std::weak_ptr<VariableWatch>> watches PENSTOCK_GUARDED_BY(mutex);
  std::atomic<std::uint64_t> waits{0};  // how often the program has waited for results
};

Overdue& overdue() {
  static auto& all = *new Overdue;
  return all;
}

// It is the same in all processes, and leaves out how the blocks were allocated.
std::uint64_t hash_of(const v1::GlobalBlock& block) {
  constexpr std::uint64_t kOdd = 0x9E3779B97F4A7C15;
  std::uint64_t hash = std::hash<std::string>()(block.bytes());
  for (const std::uint64_t bound : block.kept()) hash = hash * kOdd + bound;
  for (const v1::GlobalBlock::Part& part : block.parts())
    hash = (hash * kOdd + part.offset()) * kOdd + hash_of(part.block());
  return hash;
}

// No task can follow a word that points into this process, so its value does not matter.
void clear_addresses(v1::GlobalBlock& block, const v1::GlobalVariable& of) {
  std::string& bytes = *block.mutable_bytes();
  for (Word at = 0; at + kWord <= bytes.size(); at += kWord) {
    const Word word = number_in(bytes, at);
    for (int i = 0; i + 2 < of.addresses_size() && may_be_address(word); i += 3) {
      if (word >= of.addresses(i + 1) && word <= of.addresses(i + 2)) std::fill_n(&bytes[at], kWord, '\0');
    }
  }
  for (v1::GlobalBlock::Part& part : *block.mutable_parts()) clear_addresses(*part.mutable_block(), of);
}

SentValue sent_value_of(const Variable& variable, const v1::GlobalVariable& message, std::uint64_t hash) {
  SentValue sent{.variable = &variable, .is_incomplete = !message.addresses().empty() || !message.refusal().empty()};
  if (message.is_initial() && !message.has_value()) return sent;
  if (!message.addresses().empty()) {
    v1::GlobalBlock value = message.value();
    clear_addresses(value, message);
    hash = hash_of(value);
  }
  sent.hash = 2 * hash + (message.outdates_set_up() ? 1 : 0);
  sent.kept.assign(message.value().kept().begin(), message.value().kept().end());
  return sent;
}

void add_roots(const detail::Stage& stage, std::vector<Word>& roots) {
  if (const Word entry = entry_of(stage); entry != 0) roots.push_back(entry);
  for (const CodeInConstants& code : code_in(stage.constants)) roots.push_back(code.address);
}

// Tells a set-up that sends variables from one that loads them from a file. main() may call the latter too, and that must
// not count as a change.
bool probably_assigns_arguments(std::string_view signature, const Reach& reach) {
  const std::string_view call = signature.substr(0, signature.rfind("->"));
  const bool takes_map_or_set = call.find('<') != std::string_view::npos;
  const bool takes_sequence = call.find('[', call.find('(')) != std::string_view::npos;
  return !call.ends_with("()") && (reach.is_pure || takes_map_or_set || (takes_sequence && !reach.may_use_paths));
}

}  // namespace

struct Watches::Shared {
  ImagePtr image_of(const Variable& variable, const Use& use) PENSTOCK_REQUIRES(mutex) {
    constexpr std::size_t kLargestInPlan = std::size_t{16} << 10;
    auto image = std::make_shared<Image>();
    image->pointers = use.pointers;
    if (ImagePtr known = images[&variable].lock()) {
      if (std::ranges::includes(known->pointers, use.pointers) && known->is_current()) return known;
      image->pointers.insert(known->pointers.begin(), known->pointers.end());
    }
    Use all = use;
    all.pointers = image->pointers;
    const auto changed = has_changed.find(&variable);
    const bool was_changed = changed != has_changed.end() && changed->second;
    image->captured = capture(variable, all, was_changed);
    v1::GlobalVariable& message = image->captured.message;
    if (changed != has_changed.end()) changed->second |= !message.is_initial();
    if (const auto copy = copied.find(&variable); copy != copied.end()) {
      message.set_outdates_set_up(!copy->second.is_current(variable));
      for (const Digest& block : message.outdates_set_up() ? std::vector<Digest>() : copy->second.blocks)
        image->captured.trace.add(block);
    }
    // An initial value would not replace that of a set-up. So a variable that the program has changed back counts as changed.
    if (was_changed && message.is_initial() && message.has_value()) {
      message.set_is_initial(false);
      message.set_outdates_set_up(true);
    }
    const std::uint64_t hash = hash_of(message.value());
    message.set_version(4 * hash + (message.outdates_set_up() ? 2 : 0) + (message.is_initial() ? 1 : 0));
    image->sent = sent_value_of(variable, message, hash);
    const std::string value = message.value().SerializeAsString();
    if (value.size() > kLargestInPlan) {
      message.clear_value();
      message.set_broadcast("global-" + proto_random::token());
      image->broadcast = broadcast(message.broadcast(), value);
    }
    images[&variable] = image;
    return image;
  }

  // Notes that a set-up has sent the present value of a variable.
  void note_copy(const Variable& variable) PENSTOCK_REQUIRES(mutex) {
    copied.insert_or_assign(&variable, Baseline::of(variable));
    if (const ImagePtr old = std::exchange(images[&variable], {}).lock()) old->is_superseded = true;
  }

  const Broadcast broadcast;
  detail::Mutex mutex = {};
  std::map<const Variable*, std::weak_ptr<const Image>> images PENSTOCK_GUARDED_BY(mutex) = {};
  std::map<std::pair<std::vector<Word>, Role>, std::weak_ptr<Watch>> watches PENSTOCK_GUARDED_BY(mutex) = {};
  std::vector<WatchPtr> recent PENSTOCK_GUARDED_BY(mutex) = {};  // so that a loop of short plans analyses its code once
  std::vector<Word> set_ups PENSTOCK_GUARDED_BY(mutex) = {};
  std::map<const Variable*, Baseline> copied PENSTOCK_GUARDED_BY(mutex) = {};
  // For each variable that a set-up can reach, this says whether it has had another value than its initial one since then.
  std::map<const Variable*, bool> has_changed PENSTOCK_GUARDED_BY(mutex) = {};
  std::uint64_t libraries PENSTOCK_GUARDED_BY(mutex) = 0;
};

namespace {

// Small variables are compared for each task. Large ones are too, until that has cost too much without finding a change. They
// are then compared for a twentieth of the time, and before and after each wait for results.
class VariableWatch final : public Watch, public std::enable_shared_from_this<VariableWatch> {
 public:
  VariableWatch(std::weak_ptr<Watches::Shared> shared, std::vector<Word> roots, Role role)
      : shared_(std::move(shared)), roots_(std::move(roots)), role_(role) {}

  SnapshotPtr look(Depth depth) override {
    const detail::MutexLock lock(mutex_);
    return update(depth);
  }
  bool is_current(const SnapshotPtr& snapshot, Depth depth) override {
    const detail::MutexLock lock(mutex_);
    return update(depth) == snapshot;
  }

  bool is_constant() const override { return is_constant_.load(std::memory_order_relaxed); }
  bool takes_functions() const override { return takes_functions_.load(std::memory_order_relaxed); }

  // Call it for the watch of a set-up, before look(). From then on, the variables that it sends are watched for changes.
  void note_set_up(Watches::Shared& shared, std::string_view signature, const Extents& arguments) {
    const detail::MutexLock lock(mutex_);
    update(Depth::kTask);
    const bool assigns_arguments = probably_assigns_arguments(signature, reach_);
    const detail::MutexLock shared_lock(shared.mutex);
    for (const Watched& each : watched_) {
      const Variable& variable = *each.variable;
      const v1::GlobalVariable& message = each.image->captured.message;
      shared.has_changed[&variable] |= !message.is_initial();
      const bool is_argument = std::ranges::count(arguments, Extents::value_type(variable.address, variable.size)) > 0;
      // A map that the program has cleared has no addresses.
      const bool cannot_travel =
          message.has_destructor() && (shared.copied.contains(&variable) || !message.addresses().empty());
      if (is_argument || (assigns_arguments && cannot_travel)) shared.note_copy(variable);
    }
  }

  // Throws Error if tasks may have missed a change.
  void catch_up() {
    const detail::MutexLock lock(mutex_);
    if (!is_overdue_ || !compare_large_parts()) return;
    const std::string why = std::exchange(missed_change_, "");
    renew(Depth::kElement);
    throw Error(why);
  }

 private:
  struct Watched {
    const Variable* variable;
    const Use* use;
    ImagePtr image = nullptr;
    bool is_outdated = true;
  };
  static constexpr int kFreeComparisons = 32;

  const SnapshotPtr& update(Depth depth) PENSTOCK_REQUIRES(mutex_) {
    if (!snapshot_) depth = Depth::kTask;
    const bool has_large = depth != Depth::kSmallVariables && has_large_change();
    // The refusal for a missed change lasts until the next wait.
    const bool is_forgiven = refused_at_ && refused_at_ != overdue().waits.load();
    if (!snapshot_ || is_forgiven || has_large || has_small_change() || has_other_surroundings(depth)) renew(depth);
    return snapshot_;
  }

  bool has_other_surroundings(Depth depth) const PENSTOCK_REQUIRES(mutex_) {
    if (depth == Depth::kSmallVariables || (reach_.is_pure && !reach_.may_use_paths)) return false;
    const bool needs_folder = depth == Depth::kTask || reach_.may_use_paths;
    return !surroundings_.has_same_zone_and_locale() || (needs_folder && !surroundings_.has_same_folder());
  }

  bool has_small_change() const PENSTOCK_REQUIRES(mutex_) {
    for (const Watched& each : watched_) {
      if (each.image->has_small_change()) return true;
    }
    return reach_.takes_functions && known_functions_ != detail::count_sent_functions();
  }

  bool has_large_change() PENSTOCK_REQUIRES(mutex_) {
    if (!has_large_parts_) return false;
    const std::uint64_t waits = overdue().waits;
    if (std::exchange(known_waits_, waits) != waits || comparisons_ < kFreeComparisons ||
        Clock::now() >= next_comparison_)
      return compare_large_parts();
    if (std::exchange(is_overdue_, true)) return false;
    const detail::MutexLock lock(overdue().mutex);
    if (!std::exchange(is_listed_, true)) overdue().watches.push_back(weak_from_this());
    return false;
  }

  bool compare_large_parts() PENSTOCK_REQUIRES(mutex_) {
    const Clock::time_point begin = Clock::now();
    const Variable* changed = nullptr;
    for (Watched& each : watched_) {
      each.is_outdated = !each.image->captured.trace.are_large_parts_same();
      if (each.is_outdated) changed = each.variable;
    }
    const Clock::time_point end = Clock::now();
    next_comparison_ = end + 20 * (end - begin);
    comparisons_ = changed == nullptr ? std::min(comparisons_ + 1, kFreeComparisons) : 0;
    if (std::exchange(is_overdue_, false) && changed != nullptr) {
      missed_change_ =
          absl::StrCat("the large global variable '", changed->label(),
                       "' has changed during a quick series of tasks that use it, so some of them may have got its old "
                       "value. Wait for a result or call drain() before you change it, or pass it as an argument");
    }
    return changed != nullptr;
  }

  void analyse() PENSTOCK_REQUIRES(mutex_) {
    known_functions_ = detail::count_sent_functions();
    reach_ = reach_of(roots_);
    if (reach_.takes_functions) {
      for (const void* const function : detail::sent_functions()) add_root(address_of(function));
      reach_ = reach_of(roots_);
    }
    watched_.clear();
    for (const auto& [variable, use] : reach_.variables) {
      if (use.is_loaded || use.is_taken || role_ == Role::kSetUp) watched_.push_back({variable, &use});
    }
    std::ranges::sort(watched_, {}, [](const Watched& each) { return each.variable->address; });
    takes_functions_ = reach_.takes_functions;
    is_constant_ = watched_.empty() && reach_.is_pure && !reach_.may_use_paths && !reach_.takes_functions;
  }

  bool add_root(Word root) PENSTOCK_REQUIRES(mutex_) {
    if (std::ranges::count(roots_, root) > 0) return false;
    roots_.push_back(root);
    return true;
  }

  // Returns whether a variable points to code or data that the analysis has not seen.
  bool renew_images(Watches::Shared& shared) PENSTOCK_REQUIRES(mutex_) {
    constexpr std::size_t kMostRoots = 1000;
    bool has_new_root = false;
    has_large_parts_ = false;
    for (Watched& each : watched_) {
      if (std::exchange(each.is_outdated, false) || each.image->has_small_change()) {
        const detail::MutexLock lock(shared.mutex);
        each.image = shared.image_of(*each.variable, *each.use);
      }
      has_large_parts_ |= each.image->captured.trace.has_large_parts();
      for (const Word target : each.image->captured.targets) {
        const Module& module = *module_at(target);
        if (roots_.size() < kMostRoots && (!module.data.contains(target) || module.variable_at(target) != nullptr))
          has_new_root |= add_root(target);
      }
    }
    return has_new_root;
  }

  void renew(Depth depth) PENSTOCK_REQUIRES(mutex_);
  void describe(const Watched& watched, v1::Globals& to) const PENSTOCK_REQUIRES(mutex_);

  const std::weak_ptr<Watches::Shared> shared_;
  detail::Mutex mutex_;
  std::vector<Word> roots_ PENSTOCK_GUARDED_BY(mutex_);
  const Role role_;
  Reach reach_ PENSTOCK_GUARDED_BY(mutex_);
  std::vector<Watched> watched_ PENSTOCK_GUARDED_BY(mutex_);
  OwnSurroundings surroundings_ PENSTOCK_GUARDED_BY(mutex_);
  SnapshotPtr snapshot_ PENSTOCK_GUARDED_BY(mutex_);
  std::size_t known_functions_ PENSTOCK_GUARDED_BY(mutex_) = 0;
  std::atomic<bool> is_constant_{false};
  std::atomic<bool> takes_functions_{false};

  bool has_large_parts_ PENSTOCK_GUARDED_BY(mutex_) = false;
  int comparisons_ PENSTOCK_GUARDED_BY(mutex_) = 0;  // since the last change of a large part
  Clock::time_point next_comparison_ PENSTOCK_GUARDED_BY(mutex_);
  std::uint64_t known_waits_ PENSTOCK_GUARDED_BY(mutex_) = 0;
  bool is_overdue_ PENSTOCK_GUARDED_BY(mutex_) = false;
  bool is_listed_ PENSTOCK_GUARDED_BY(mutex_) = false;
  std::string missed_change_ PENSTOCK_GUARDED_BY(mutex_);
  std::optional<std::uint64_t> refused_at_
      PENSTOCK_GUARDED_BY(mutex_);  // the waits before a snapshot with that refusal
};

void before_wait() {
  ++overdue().waits;
  std::vector<std::weak_ptr<VariableWatch>> watches;
  {
    const detail::MutexLock lock(overdue().mutex);
    std::erase_if(overdue().watches, [](const auto& each) { return each.expired(); });
    watches = overdue().watches;
  }
  for (const auto& each : watches) {
    if (const auto watch = each.lock()) watch->catch_up();
  }
}

void VariableWatch::describe(const Watched& watched, v1::Globals& to) const {
  const Use& use = *watched.use;
  const Capture& captured = watched.image->captured;
  const Word size = watched.variable->size;
  v1::GlobalVariable& message = *to.add_variables() = captured.message;
  message.set_is_assigned(use.is_stored || use.is_counted || use.is_once_flag);
  message.set_is_scratch(use.is_stored || use.is_once_flag || (use.is_taken && size > kWord && use.locks.empty()));
  message.set_is_generator(use.is_scrambled && !use.is_seeded && size >= sizeof(int) && size <= 4 * kWord);
  message.set_is_read_only(!use.is_taken && !message.is_assigned());
  message.set_is_output(use.is_stored && use.is_indexed && !use.is_loaded && !use.is_passed);
  // A block gets a new address on the worker. A second pointer into it would not follow, and code may compare the two.
  constexpr Word kLargestSearched = 1024;
  if (size > kLargestSearched || (!use.is_loaded && captured.blocks.empty())) return;
  for (const Watched& other : watched_) {
    const auto is_shared = [&](Range block) { return count_pointers(*watched.variable, block) > 0; };
    if (&other != &watched && std::ranges::any_of(other.image->captured.blocks, is_shared))
      message.set_refusal(cannot_be_sent(message));
  }
}

void VariableWatch::renew(Depth depth) {
  const std::shared_ptr<Watches::Shared> shared = shared_.lock();
  if (!shared && snapshot_) return;
  v1::Globals message;
  if (!roots_.empty() && !decoder_problem().empty()) {
    message.set_refusal(absl::StrCat("its global variables cannot be found, because Capstone is missing (",
                                     decoder_problem(),
                                     "). Install it where the client runs. Debian's package is libcapstone4"));
  } else if (!roots_.empty() && shared) {
    if (!snapshot_ || (reach_.takes_functions && known_functions_ != detail::count_sent_functions())) analyse();
    while (renew_images(*shared)) analyse();
  } else {
    reach_.is_pure = false;  // The code of a named task is unknown.
    reach_.may_use_paths = true;
  }
  if (depth != Depth::kSmallVariables) surroundings_.renew();
  if (has_large_parts_) detail::observe_waits(&before_wait);
  Snapshot snapshot;

  for (const Watched& each : watched_) {
    describe(each, message);
    snapshot.values.push_back(each.image->sent);
    if (each.image->broadcast) snapshot.uses.push_back(each.image->broadcast);
  }
  if (const std::string reason = reason_against_workers(); !reason.empty()) message.set_refusal(reason);
  refused_at_ = missed_change_.empty() ? std::nullopt : std::optional(overdue().waits.load());
  if (!missed_change_.empty()) message.set_refusal(std::exchange(missed_change_, ""));
  message.set_is_pinned(role_ == Role::kPinnedTask);
  message.set_is_set_up(role_ == Role::kSetUp);
  *message.mutable_surroundings() = surroundings_.message();
  message.set_has_entropy(reach_.has_entropy);
  message.set_is_pure(reach_.is_pure);
  message.set_process(number_of_process());
  snapshot.is_refused = !message.refusal().empty();
  snapshot.bytes = message.SerializeAsString();
  if (!snapshot_ || snapshot.bytes != snapshot_->bytes)
    snapshot_ = std::make_shared<const Snapshot>(std::move(snapshot));
}

}  // namespace

Watches::Watches(Broadcast broadcast) : shared_(new Shared{std::move(broadcast)}) {}

WatchPtr Watches::of(std::span<const detail::Stage> stages, bool is_pinned) {
  constexpr std::size_t kMostRecent = 64;
  take_baselines(/*is_at_start=*/false);
  std::vector<Word> roots;
  for (const detail::Stage& stage : stages) add_roots(stage, roots);
  const std::uint64_t libraries = detail::library_generation();
  const detail::MutexLock lock(shared_->mutex);
  if (std::exchange(shared_->libraries, libraries) != libraries) shared_->watches.clear();
  std::vector<Word> set_ups = shared_->set_ups;
  const bool is_known = std::ranges::all_of(roots, [&](Word root) { return std::ranges::count(set_ups, root) > 0; });
  const Role role = !is_pinned ? Role::kTask : is_known ? Role::kSetUp : Role::kPinnedTask;
  if (!roots.empty() && role != Role::kSetUp) roots.insert(roots.end(), set_ups.begin(), set_ups.end());
  std::weak_ptr<Watch>& known = shared_->watches[{roots, role}];
  if (WatchPtr watch = known.lock()) return watch;
  const auto watch = std::make_shared<VariableWatch>(shared_, std::move(roots), role);
  known = watch;
  if (shared_->recent.size() == kMostRecent) shared_->recent.erase(shared_->recent.begin());
  shared_->recent.push_back(watch);
  return watch;
}

SnapshotPtr Watches::add_set_up(const detail::Stage& stage, const Extents& extents) {
  take_baselines(/*is_at_start=*/false);
  std::vector<Word> roots;
  add_roots(stage, roots);
  {
    const detail::MutexLock lock(shared_->mutex);
    for (const Word root : roots) {
      if (std::ranges::count(shared_->set_ups, root) == 0) shared_->set_ups.push_back(root);
    }
  }
  const auto watch = std::make_shared<VariableWatch>(shared_, std::move(roots), Role::kSetUp);
  watch->note_set_up(*shared_, stage.signature, extents);
  return watch->look(Watch::Depth::kTask);
}

std::string reason_against_workers() {
  const std::string& path = file_emptied_before_start();
  if (path.empty() || detail::task_context().host != nullptr) return "";
  return absl::StrCat("the program has opened '", path,
                      "' for writing before penstock::init(), so each worker would empty that file again. Open it in "
                      "main() after init(), or open it with std::ios::app");
}

}  // namespace penstock::proto_globals
