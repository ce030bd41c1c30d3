// Records in which functions the threads of this process spend their time, for the profile of a stream.
//
// A recording passes through three threads. Its owner puts it into Requests. The sampling thread copies stacks
// (sampler.hpp), unwinds them (unwinder.hpp), and counts them until the time is over. A further thread then looks up
// the names (stack_names.hpp), which can take seconds, and marks the recording as finished.
#include "proto/profile/recordings.hpp"

#include <pthread.h>

#include <algorithm>
#include <csignal>
#include <functional>
#include <random>
#include <stdexcept>
#include <thread>
#include <utility>
#include <vector>

#include "penstock/detail/fork.hpp"
#include "penstock/detail/graph/graph.hpp"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/node_meter.hpp"
#include "proto/profile/sampler.hpp"
#include "proto/profile/stack_names.hpp"
#include "runtime/process/cpu_time.hpp"

namespace penstock::proto_profile {

using Clock = std::chrono::steady_clock;

// One profile that is being recorded. Its owner and the threads that sample and name its stacks share it.
struct Recording {
  detail::Mutex mutex;
  Subject subject PENSTOCK_GUARDED_BY(mutex);
  std::atomic<bool> is_cancelled{false};
  std::atomic<bool> is_finished{false};  // from then on, `part` belongs to the owner

  // The remaining members belong to the sampling thread, and then to the thread that looks up the names.
  Clock::duration left{};  // the time that remains to be recorded
  bool runs_task = false;  // a thread runs the subject's work in this round
  SampleCounts counts;
  Part part;
};

namespace {

// The most different stacks that one recording counts separately.
constexpr std::size_t kMostStacks = 20'000;
// How often the sampler looks for threads that have started or ended.
constexpr std::chrono::milliseconds kBetweenThreadSearches{100};
// After a round of sampling, the thread pauses for this many times the CPU time of that round, to limit its load.
// Longer pauses give fewer stacks, and each then counts as more samples.
constexpr int kPausePerCost = 40;
constexpr std::chrono::milliseconds kLongestPause{100};

using RecordingList = std::vector<std::shared_ptr<Recording>>;

// The recordings that the sampling thread has not taken yet.
struct Requests {
  detail::Mutex mutex;
  RecordingList waiting PENSTOCK_GUARDED_BY(mutex);
  bool has_thread PENSTOCK_GUARDED_BY(mutex) = false;
};

Requests& requests() {
  static auto* const all = new Requests;  // the thread may run during exit()
  return *all;
}

void start_profile_thread(std::function<void()> run) {
  std::thread([run = std::move(run)] {
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, nullptr);  // signals of the program are not for this thread
    pthread_setname_np(pthread_self(), kProfileThread);
    run();
  }).detach();
}

void fail(Recording& recording, const std::exception& error) {
  recording.part = {.problem = error.what()};
  recording.is_finished = true;
}

// Names the counted stacks, and hands the result to the owner. A problem from the sampling takes precedence.
void finish(Recording& recording) {
  try {
    Part named = with_names(recording.counts);
    recording.part.stacks = std::move(named.stacks);
    if (recording.part.problem.empty()) recording.part.problem = std::move(named.problem);
    recording.is_finished = true;
  } catch (const std::exception& error) {
    fail(recording, error);
  }
}

// Returns whether a thread runs one of the subject's tasks or nodes.
bool is_own_work(Recording& recording, const ThreadWork& work) {
  const detail::MutexLock lock(recording.mutex);
  return work.task.worker == recording.subject.worker &&
         (recording.subject.plans.contains(work.task.plan) || recording.subject.meters.contains(work.meter));
}

// Returns whether a thread that runs no task or node counts for the recording. In a worker, it counts only while one of
// the subject's tasks runs, because that task may have started the thread.
bool is_shared_work(Recording& recording, const ThreadWork& work) {
  const detail::MutexLock lock(recording.mutex);
  return recording.subject.has_other_threads && work.task.worker == nullptr && work.meter == nullptr &&
         (recording.subject.worker == nullptr || recording.runs_task);
}

// The work of the one thread that samples for all recordings. In each round it pauses, takes the stacks, and counts
// each for the recordings that it belongs to. The thread ends when no recording is left.
class SamplingThread {
 public:
  void run(const WorkOffsets& offsets) {
    while (take_requests(true)) {
      try {
        unwinder_ = Unwinder::make();
        if (!unwinder_)
          throw std::runtime_error("it lacks libdw. Install it (Debian: libdw1), and restart the process");
        Sampler sampler(offsets);
        sample_with(sampler);
      } catch (const std::exception& error) {
        for (const auto& recording : std::exchange(active_, {})) fail(*recording, error);
      }
    }
  }

 private:
  // Takes over the new recordings, and returns whether there is something to record. If there is nothing and `may_end`
  // is set, the thread must end, because the next request starts another one.
  bool take_requests(bool may_end) {
    const detail::MutexLock lock(requests().mutex);
    for (auto& recording : std::exchange(requests().waiting, {})) active_.push_back(std::move(recording));
    if (may_end && active_.empty()) requests().has_thread = false;
    return !active_.empty();
  }

  // Runs rounds until no recording is left. `counted` is the time up to which samples have been counted, and `used` is
  // this thread's CPU time before the last pause.
  void sample_with(Sampler& sampler) {
    Clock::time_point counted = Clock::now();
    Clock::time_point next_search = counted;
    Clock::duration used = detail::cpu_time_of_thread();
    while (take_requests(false)) {
      if (counted >= next_search) {
        find_threads(sampler);
        next_search = counted + kBetweenThreadSearches;
      }
      const Clock::duration before = std::exchange(used, detail::cpu_time_of_thread());
      pause(used - before);
      // Only whole sample periods count. The rest of the time is left for the next round.
      const auto periods = (Clock::now() - counted) / kSamplePeriod;
      counted += periods * kSamplePeriod;
      for (const auto& recording : active_) recording->runs_task = false;
      const auto take = std::bind_front(&SamplingThread::count, this);
      // take_waiting() comes first, because its calls of wants() set `runs_task`, which count() needs for other
      // threads.
      sampler.take_waiting(std::bind_front(&SamplingThread::wants, this), take, static_cast<std::uint64_t>(periods));
      sampler.take_running(take);
      pass_time(periods * kSamplePeriod);
    }
  }

  void find_threads(Sampler& sampler) {
    const std::string problem = sampler.find_threads();
    if (problem.empty()) return;
    for (const auto& recording : active_) recording->part.problem = problem;
  }

  // Sleeps between two rounds. The length varies, so that the samples do not keep step with a periodic function.
  void pause(Clock::duration cost) {
    const auto least = std::clamp<Clock::duration>(cost * kPausePerCost, kSamplePeriod, kLongestPause);
    std::this_thread::sleep_for(least * std::uniform_real_distribution(1.0, 1.3)(random_));
  }

  // Returns whether any recording needs the stack of a thread with this work, and sets `runs_task` in those that do.
  bool wants(const ThreadWork& work) {
    bool is_wanted = false;
    for (const auto& recording : active_) {
      if (is_own_work(*recording, work)) is_wanted = recording->runs_task = true;
    }
    return is_wanted;
  }

  // Adds the samples to each recording that the work belongs to. Beyond kMostStacks, a new stack counts as the empty
  // one, which becomes kOtherStacks.
  void count(const ThreadWork& work, const StackCopy& copy, std::uint64_t samples) {
    SampledStack stack{.waits = copy.waits};
    for (const auto& recording : active_) {
      if (samples == 0 || (!is_own_work(*recording, work) && !is_shared_work(*recording, work))) continue;
      if (stack.frames.empty()) stack.frames = unwinder_->frames_of(copy);
      SampleCounts& counts = recording->counts;
      (counts.size() < kMostStacks || counts.contains(stack) ? counts[stack] : counts[{}]) += samples;
    }
  }

  // Counts the time of a round, and removes the recordings that are over or cancelled.
  void pass_time(Clock::duration time) {
    for (auto each = active_.begin(); each != active_.end();) {
      const std::shared_ptr<Recording> recording = *each;
      const bool is_over = (recording->left -= time) <= Clock::duration{0};
      if (is_over) start_profile_thread([recording] { finish(*recording); });
      each = is_over || recording->is_cancelled ? active_.erase(each) : each + 1;
    }
  }

  RecordingList active_;
  std::unique_ptr<Unwinder> unwinder_;
  std::minstd_rand random_;
};

// Passes a recording to the sampling thread, and starts that thread if it does not run.
void request(const std::shared_ptr<Recording>& recording) {
  const detail::MutexLock lock(requests().mutex);
  try {
    if (!requests().has_thread)
      start_profile_thread([offsets = WorkOffsets::of_this_thread()] { SamplingThread().run(offsets); });
    requests().has_thread = true;
    requests().waiting.push_back(recording);
  } catch (const std::exception& error) {
    fail(*recording, error);
  }
}

}  // namespace

Subject Subject::of(detail::Graph& graph) {
  Subject subject;
  const detail::MutexLock lock(detail::shape_mutex());
  for (const detail::NodeBase* node : graph.borrowed_nodes()) {
    if (node->meter() != nullptr) subject.meters.insert(&node->meter()->outlet());
  }
  return subject;
}

void Recordings::start(std::uint64_t id, std::chrono::milliseconds duration, const Subject& subject) {
  const detail::MutexLock lock(mutex_);
  const auto [entry, is_new] = all_.try_emplace(id, std::make_shared<Recording>());
  Recording& recording = *entry->second;
  has_any_ = true;
  {
    const detail::MutexLock of_subject(recording.mutex);
    if (!is_new) return recording.subject.plans.insert(subject.plans.begin(), subject.plans.end());
    recording.subject = subject;
  }
  recording.left = std::min<Clock::duration>(duration, kLongestProfile);
  request(entry->second);
}

std::map<std::uint64_t, Part> Recordings::take_finished() {
  std::map<std::uint64_t, Part> parts;
  const detail::MutexLock lock(mutex_);
  for (const auto& [id, recording] : all_) {
    if (recording->is_finished) parts[id] = std::move(recording->part);
  }
  for (const auto& [id, part] : parts) all_.erase(id);
  has_any_ = !all_.empty();
  return parts;
}

void Recordings::cancel() {
  if (detail::cluster_stayed_in_parent()) return;  // a thread of the parent may have the lock
  const detail::MutexLock lock(mutex_);
  for (const auto& [id, recording] : std::exchange(all_, {})) recording->is_cancelled = true;
}

}  // namespace penstock::proto_profile
