#include "scheduler/monitor/diagnosis.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <string>

#include "scheduler/monitor/source_lags.hpp"
#include "scheduler/monitor/stream_time.hpp"
#include "scheduler/monitor/text.hpp"

namespace penstock::scheduler {
namespace {

using State = StreamVerdict::State;

constexpr double kFull = 0.9;      // part of the limit in flight; emit() continues when a quarter is free
constexpr double kAtLimit = 0.85;  // part of a thread's time
constexpr std::chrono::seconds kStandsStill{3};

std::string percent(double part) { return std::to_string(std::lround(100 * std::min(part, 1.0))) + " %"; }

std::string age(Duration time) {
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(time).count();
  if (seconds < 120) return std::to_string(seconds) + " s";
  return seconds < 7200 ? std::to_string(seconds / 60) + " min" : std::to_string(seconds / 3600) + " h";
}

// The busiest node that fits, or null.
template <class Fits>
const StreamNode* busiest(const StreamSnapshot& stream, Fits fits) {
  const StreamNode* most = nullptr;
  for (const StreamNode& node : stream.nodes) {
    if (fits(node) && (most == nullptr || node.busy > most->busy)) most = &node;
  }
  return most;
}

// Names all functions of a task, because it is unknown which one the task has reached.
template <class Fits>
std::string names_of(const StreamSnapshot& stream, Fits fits) {
  std::string names;
  for (const StreamNode& node : stream.nodes) {
    if (fits(node)) names += (names.empty() ? "" : " | ") + node.name;
  }
  return names;
}

bool has_stuck_task(const StreamNode& node) { return node.stuck > Duration{0}; }

StreamVerdict stalled(const StreamSnapshot& stream, const StreamNode& node) {
  return {State::kStalled, node.id, "stalled",
          stream.name + " is stalled: " + in_quotes(names_of(stream, has_stuck_task)) +
              " has been working on one element for " + age(node.stuck) + ". Set a timeout for the task."};
}

StreamVerdict waits_for(const StreamSnapshot& stream, const StreamNode& node) {
  if (node.has_remote_calls) {
    return {State::kWaitsForNode, node.id, "waits for " + node.name,
            stream.name + " is limited by " + in_quotes(node.name) +
                ", whose functions run on workers, one call at a time for each key. Make them faster or the states "
                "smaller. More workers help only if there are many keys."};
  }
  // Only some calls of fast nodes are timed, so one that blocks may not show in `busy`.
  if (node.after_gather && node.busy < 0.1) {
    return {State::kWaitsForNode, node.id, "waits for " + node.name,
            stream.name + " is limited by " + in_quotes(node.name) +
                " or another node after gather(). Look for a call that blocks or waits there."};
  }
  return {State::kWaitsForNode, node.id, "waits for " + node.name,
          stream.name + " is limited by " + in_quotes(node.name) + ", which is busy " + percent(node.busy) +
              " of the time on one thread. Make it faster, or run it on workers."};
}

StreamVerdict held_for_order(const StreamSnapshot& stream) {
  const auto has_tasks = [](const StreamNode& node) { return node.on_workers && node.tasks > 0; };
  const StreamNode* const at = busiest(stream, has_tasks);
  const std::string task = names_of(stream, has_tasks);
  return {State::kHeldForOrder, at != nullptr ? at->id : 0, "one element holds up the rest",
          stream.name + " is stopped: gather() has waited " + age(stream.oldest) + " for one element" +
              (task.empty() ? "" : " in " + in_quotes(task)) + ", which holds back " +
              counted(stream.in_flight.held, "later result") +
              ". Set a timeout for the task, or use Order::kCompletion."};
}

StreamVerdict waits_for_input(const StreamSnapshot& stream, const SlowInput& input) {
  const std::string& partition = input.node->time->partition;
  const auto behind = std::chrono::duration<double>(std::min(input.seconds_behind, 9e9));
  return {State::kWaitsForInput, input.node->id, "waits for " + (partition.empty() ? input.name : partition),
          stream.name + " waits for " + (partition.empty() ? "" : "the partition " + in_quotes(partition) + " of ") +
              in_quotes(input.name) + ", which holds the watermark back: it " +
              (input.seconds_behind > 0
                   ? "is " + age(std::chrono::duration_cast<Duration>(behind)) + " behind the fastest input"
                   : "has had no element yet") +
              ". If it is often silent, set idle_after of event_time()."};
}

StreamVerdict source_failed(const StreamSnapshot& stream, const StreamNode& source) {
  const std::string error =
      source.figures.errors.empty() ? "" : ": " + shortened(source.figures.errors.back().text, 500);
  return {State::kSourceFailed, source.id, "a source has failed",
          stream.name + " gets no elements from " + in_quotes(source.name) + ", which has failed" + error +
              ". Remove the cause, and restart the program or call start()."};
}

StreamVerdict watermark_ahead(const StreamSnapshot& stream, const StreamNode& node) {
  const auto days = static_cast<std::size_t>(-node.time->seconds_behind() / (24 * 3600));
  return {State::kWatermarkAhead, node.id, "watermark in the future",
          "In " + stream.name + ", the watermark of " + in_quotes(node.name) + " is " +
              (days < 730 ? counted(days, "day") : counted(days / 365, "year")) +
              " ahead of the clock, so elements with the present time are late. "
              "Set max_ahead of event_time() to reject wrong times, and restart the program."};
}

StreamVerdict lag_grows(const StreamSnapshot& stream, const SourceLag& lag) {
  return {State::kFallsBehind, 0, "falls behind",
          stream.name + " falls behind: the unread input of " + in_quotes(lag.name) + " has grown to " + in_words(lag) +
              ". Look for a node that sets the pace, such as rate_limit()."};
}

// Finished elements wait for the thread that delivers them.
StreamVerdict waits_for_delivery(const StreamSnapshot& stream, const BusyNode& other) {
  const StreamNode* const after = busiest(stream, [](const StreamNode& node) { return node.after_gather; });
  const StreamNode* const keyed = busiest(stream, [](const StreamNode& node) { return node.has_remote_calls; });
  // Such a node is not busy while it waits for its tasks.
  if (keyed != nullptr && after != nullptr && std::max(after->busy, other.busy) < 0.5) return waits_for(stream, *keyed);
  if (after != nullptr && after->busy >= other.busy) return waits_for(stream, *after);
  return {
      State::kWaitsForNode, 0, "waits for another stream",
      stream.name + " has finished results, but its event loop is busy" +
          (other.name.empty() ? "" : " with " + in_quotes(other.name) + " of the stream " + in_quotes(other.stream)) +
          ". Give one of the streams its own loop."};
}

// The node with the worst obstacle, or null. Of the nodes of one task, this is the busiest one.
const StreamNode* most_hindered(const StreamSnapshot& stream) {
  Obstacle::Kind worst = Obstacle::Kind::kNone;
  for (const StreamNode& node : stream.nodes) worst = std::max(worst, node.obstacle.kind);
  if (worst == Obstacle::Kind::kNone) return nullptr;
  return busiest(stream, [&](const StreamNode& node) { return node.obstacle.kind == worst; });
}

StreamVerdict no_fitting_worker(const StreamSnapshot& stream, const StreamNode& node) {
  if (node.obstacle.kind == Obstacle::Kind::kUpload) {
    return {State::kWaitsForWorkers, node.id, "waits for its upload",
            stream.name + " waits until workers have received and started its program."};
  }
  return {State::kNoFittingWorker, node.id,
          node.obstacle.kind == Obstacle::Kind::kNoCode ? "no worker has its code" : "no worker has its resources",
          stream.name + " is stopped: " + node.obstacle.text};
}

// The stream has no task for the idle threads.
StreamVerdict leaves_threads_idle(const StreamSnapshot& stream, const StreamNode* remote) {
  const StreamInFlight& in_flight = stream.in_flight;
  const std::string idle = std::to_string(in_flight.idle_threads) + " of " +
                           counted(in_flight.threads, "worker thread") +
                           (in_flight.idle_threads == 1 ? " is idle" : " are idle");
  if (remote != nullptr && remote->kind.ends_with("accumulate") && remote->tasks > 0) {
    return {State::kWaitsForNode, remote->id, "waits for " + remote->name,
            stream.name + " is limited by " + in_quotes(remote->name) + ", which runs one task at a time" +
                (remote->kind == "accumulate" ? "" : " for each key") + ", while " + idle + ". Make it faster."};
  }
  const bool has_tasks = remote != nullptr && (remote->tasks > 0 || remote->busy >= 0.5);
  return {State::kWaitsAtLimit, has_tasks ? remote->id : 0, "waits at its in-flight limit",
          stream.name + " waits at its in-flight limit, while " + idle + ". " +
              (in_flight.held > in_flight.running
                   ? "Most results wait for an earlier one. Raise max_in_flight, or use Order::kCompletion."
                   : "Raise max_in_flight or max_in_flight_bytes, unless a node such as rate_limit() sets the pace.")};
}

// Elements pile up between scatter() and the nodes after gather().
StreamVerdict piles_up(const StreamSnapshot& stream, const BusyNode& other) {
  const StreamInFlight& in_flight = stream.in_flight;
  const std::uint64_t on_workers = in_flight.waiting + in_flight.running;
  if (in_flight.ready > on_workers + in_flight.held) return waits_for_delivery(stream, other);
  if (const StreamNode* const hindered = most_hindered(stream)) {
    return {State::kWaitsForWorkers, hindered->id, "waits for workers",
            stream.name + " waits for workers that can run " + in_quotes(hindered->name) + ": " +
                hindered->obstacle.text + "."};
  }
  const StreamNode* const remote = busiest(stream, [](const StreamNode& node) { return node.on_workers; });
  if (in_flight.idle_threads > 0) return leaves_threads_idle(stream, remote);
  double own_threads = 0;
  for (const StreamNode& node : stream.nodes) own_threads += node.on_workers ? node.busy : 0;
  own_threads = std::max(own_threads, static_cast<double>(in_flight.running));
  const bool has_most = remote != nullptr && 2 * own_threads >= static_cast<double>(in_flight.threads);
  return {State::kWaitsForWorkers, remote != nullptr ? remote->id : 0, "waits for workers",
          stream.name + " waits for workers: all of their threads are busy, mostly with " +
              (has_most ? in_quotes(remote->name) + ". Start more workers, or make the function faster."
                        : "other tasks. Start more workers.")};
}

StreamVerdict find_holdup(const StreamSnapshot& stream, const BusyNode& other) {
  const StreamInFlight& in_flight = stream.in_flight;
  if (const StreamNode* const failed = busiest(stream, [](const StreamNode& node) { return node.has_failed; })) {
    return source_failed(stream, *failed);
  }
  // Without a function, the client does the work while no worker can.
  const auto is_function = [](const StreamNode& node) { return node.on_workers || node.has_remote_calls; };
  const bool flows_alone = stream.gathered > 0 && std::ranges::none_of(stream.nodes, is_function);
  const StreamNode* const hindered = most_hindered(stream);
  if (!flows_alone && hindered != nullptr && hindered->obstacle.kind != Obstacle::Kind::kFewWorkers &&
      (in_flight.used > 0 || stream.in > 0)) {
    return no_fitting_worker(stream, *hindered);
  }
  if (!flows_alone && in_flight.limit > 0 && in_flight.threads == 0 && in_flight.used > 0) {
    return {State::kNoWorkers, 0, "no workers",
            stream.name + " is stopped: no worker is connected. Start penstock-worker."};
  }
  if (in_flight.held > 0 && stream.gathered == 0 && stream.oldest >= kStandsStill) return held_for_order(stream);
  const StreamNode* const stuck = busiest(stream, has_stuck_task);
  if (stuck != nullptr && stream.gathered == 0) return stalled(stream, *stuck);
  if (const StreamNode* const ahead = node_ahead_of_clock(stream)) return watermark_ahead(stream, *ahead);
  if (stream.loss) return verdict_on_loss(stream);
  const bool is_full = static_cast<double>(in_flight.used) >= kFull * static_cast<double>(in_flight.limit);
  // Short tasks have a high limit, so their stream can fall far behind before emit() waits.
  const auto has_queue = [&](const StreamNode& node) { return node.tasks > 2 * in_flight.threads; };
  const bool falls_behind = stream.oldest >= kStandsStill && busiest(stream, has_queue) != nullptr;
  if (in_flight.limit > 0 && (is_full || stream.blocked > 0.5 || falls_behind))
    return flows_alone && in_flight.threads == 0 ? waits_for_delivery(stream, other) : piles_up(stream, other);
  const StreamNode* const here = busiest(stream, [](const StreamNode& node) { return !node.on_workers; });
  if (here != nullptr && here->busy >= kAtLimit) return waits_for(stream, *here);
  if (const std::optional<SlowInput> input = slow_input_of(stream)) return waits_for_input(stream, *input);
  const auto growing = std::ranges::find(stream.lags, SourceLag::Trend::kGrows, &SourceLag::trend);
  if (growing != stream.lags.end()) return lag_grows(stream, *growing);
  const StreamNode* const most = busiest(stream, [](const StreamNode&) { return true; });
  const std::uint64_t slowest = most != nullptr ? most->id : 0;
  if (stream.in == 0 && (in_flight.used == 0 || in_flight.limit == 0)) {
    return {State::kIdle, slowest, "idle", "No element has entered " + stream.name + " in the last seconds."};
  }
  return {State::kKeepsUp, slowest, "keeps up", stream.name + " keeps up with its source."};
}

}  // namespace

std::string cause_of_loss(const StreamSnapshot& stream) {
  const StreamLoss& loss = *stream.loss;
  const StreamNode& node = *std::ranges::find(stream.nodes, loss.node, &StreamNode::id);
  const std::string of_all = " of " + counted(loss.elements, "element");
  if (loss.dropped > loss.failed) {
    return in_quotes(node.name) + " has dropped " + std::to_string(loss.dropped) + of_all +
           " as late. In event_time(), raise max_delay, set any_order for unsorted input, or set max_ahead to reject "
           "wrong times";
  }
  return std::to_string(loss.failed) + of_all + " have failed in " +
         (node.kind == "gather" ? "the tasks before " : "") + in_quotes(node.name) +
         (node.figures.errors.empty() ? "" : ". The last error was " + in_quotes(node.figures.errors.back().text));
}

StreamVerdict verdict_on_loss(const StreamSnapshot& stream) {
  const StreamLoss& loss = *stream.loss;
  const bool drops = loss.dropped > loss.failed;
  return {drops ? State::kDropsElements : State::kElementsFail, loss.node,
          drops ? "drops late elements" : "many elements fail",
          stream.name + " loses " + percent(loss.share) + " of its elements: " + cause_of_loss(stream) + "."};
}

StreamVerdict diagnose(const StreamSnapshot& stream, const BusyNode& other) {
  StreamVerdict verdict = find_holdup(stream, other);
  const StreamNode* const slow = busiest(stream, [](const StreamNode& node) { return !node.slow_path.empty(); });
  if (slow == nullptr) return verdict;
  verdict.text += " It has a slow path: " + shortened(slow->slow_path, 500) + ".";
  if (verdict.state == State::kKeepsUp) verdict = {verdict.state, slow->id, "has a slow path", verdict.text};
  return verdict;
}

bool is_stuck(Duration run, Duration usual) {
  constexpr int kTimesAsLong = 30;
  return usual > Duration{0} && run > kStuckAfter && run / kTimesAsLong > usual;
}

bool is_stuck(const RunningSnapshot& task, TimePoint now) {
  // A task that shows its progress may be much longer than the others, and may then need as long for its next step.
  if (task.advanced > task.begin)
    return is_stuck(now - task.advanced, task.usual) && now - task.advanced > task.advanced - task.begin;
  return is_stuck(now - task.begin, task.usual);
}

}  // namespace penstock::scheduler
