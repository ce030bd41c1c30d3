// The distributed streams of all clients, as they report them, with what workers measure.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "scheduler/core/diagnosis.hpp"
#include "scheduler/core/event.hpp"
#include "scheduler/core/snapshot.hpp"
#include "scheduler/core/stream_report.hpp"
#include "scheduler/core/types.hpp"

namespace penstock::scheduler {

// The tasks of a node on workers.
struct NodeTasks {
  std::uint64_t waiting = 0;
  std::uint64_t assigned = 0;
  Duration usual{};  // the run time of a task; batches have another plan, which may not be measured yet
  Duration stuck{};  // as in StreamNode
};

class Streams {
 public:
  using TasksOf = std::function<NodeTasks(std::uint64_t node)>;
  // Tells about a stream that is held up, or keeps up again.
  using Tell = std::function<void(const StreamSnapshot& stream, bool held_up)>;

  // Takes all streams of a client. Its other streams have ended. `threads` are those of all workers.
  void report(ClientId client, const std::string& name, std::vector<StreamReport>&& reports, TimePoint now,
              std::uint64_t threads, const TasksOf& tasks, const Tell& tell);
  // A worker has run stages of a plan. `nodes` has the node of each stage.
  void measured(ClientId client, const std::vector<std::uint64_t>& nodes, const PlanMeasured& figures,
                const std::string& worker, TimePoint now);
  void forget(ClientId client) { clients_.erase(client); }

  std::vector<StreamSnapshot> snapshot() const;

 private:
  struct Totals {
    std::uint64_t elements = 0;
    Duration busy{};
    Duration waits{};
  };
  struct Sample {
    TimePoint at;
    std::uint64_t in = 0;
    std::uint64_t done = 0;
    std::unordered_map<std::uint64_t, Totals> nodes;
  };
  struct Watched {
    StreamSnapshot shown;
    std::deque<Sample> samples;  // the last few seconds
    TimePoint since;             // when the verdict last changed
    unsigned unsure = 0;         // the number of last reports with another verdict
    bool told = false;           // that it is held up
  };
  struct OnWorkers {
    StageFigures all;
    RunTimes run_times;
    std::map<std::string, StageFigures> workers;  // by name
    TimePoint at;                                 // of the last figures
    bool is_shown = false;                        // a stream has the node
  };
  struct OfClient {
    std::map<std::uint64_t, Watched> streams;
    std::unordered_map<std::uint64_t, OnWorkers> nodes;
  };

  struct Busiest {
    std::uint64_t stream = 0;
    BusyNode node = {};
  };
  static std::array<Busiest, 2> busiest_of(const OfClient& client);
  static void renew(Watched& watched, StreamReport&& report, OfClient& client, TimePoint now, const TasksOf& tasks);

  std::map<ClientId, OfClient> clients_;
};

}  // namespace penstock::scheduler
