#include "tests/support/simulation/minimise.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <sstream>
#include <utility>

namespace penstock::simulation {
namespace {

class Minimiser {
 public:
  Minimiser(Scenario scenario, const std::function<bool(const Scenario&)>& fails)
      : best_(std::move(scenario)), fails_(fails) {}

  Scenario run() {
    bool smaller = true;
    while (smaller && runs_ > 0) {
      smaller = drop(&Scenario::faults, 0);
      for (std::size_t client = 0; client < best_.clients.size(); ++client) {
        smaller = drop_streams(client) || smaller;
      }
      smaller = drop(&Scenario::graphs, 0) || smaller;
      smaller = drop(&Scenario::workers, 1) || smaller;
      smaller = drop_elements() || smaller;
    }
    return best_;
  }

 private:
  // Takes the smaller scenario if it fails, too.
  bool accept(Scenario&& smaller) {
    if (runs_ == 0) return false;
    --runs_;
    if (!fails_(smaller)) return false;
    best_ = std::move(smaller);
    return true;
  }

  // Leaves out parts of a list: first large ones, then single items.
  template <class List>
  bool drop(List Scenario::*list, std::size_t least) {
    bool smaller = false;
    for (std::size_t part = std::max<std::size_t>((best_.*list).size() / 2, 1); part > 0; part /= 2) {
      for (std::size_t at = 0; at + part <= (best_.*list).size() && (best_.*list).size() >= least + part;) {
        Scenario without = best_;
        const auto begin = (without.*list).begin() + static_cast<std::ptrdiff_t>(at);
        (without.*list).erase(begin, begin + static_cast<std::ptrdiff_t>(part));
        if (accept(std::move(without))) {
          smaller = true;
        } else {
          at += part;
        }
      }
    }
    return smaller;
  }

  bool drop_streams(std::size_t client) {
    bool smaller = false;
    for (std::size_t at = 0; at < best_.clients[client].size();) {
      Scenario without = best_;
      auto& streams = without.clients[client];
      streams.erase(streams.begin() + static_cast<std::ptrdiff_t>(at));
      if (accept(std::move(without))) {
        smaller = true;
      } else {
        ++at;
      }
    }
    return smaller;
  }

  bool drop_elements() {
    bool smaller = false;
    for (std::size_t client = 0; client < best_.clients.size(); ++client) {
      for (std::size_t at = 0; at < best_.clients[client].size(); ++at) {
        Scenario half = best_;
        std::uint64_t& elements = half.clients[client][at].elements;
        if (elements < 2) continue;
        elements /= 2;
        smaller = accept(std::move(half)) || smaller;
      }
    }
    return smaller;
  }

  Scenario best_;
  const std::function<bool(const Scenario&)>& fails_;
  int runs_ = 300;
};

const char* name_of(Fault fault) {
  constexpr const char* kNames[] = {"cut",           "half-open connection", "swallowed messages", "killed worker",
                                    "leave",         "new worker",           "twin worker",        "frozen worker",
                                    "frozen client", "frozen scheduler",     "killed scheduler",   "stopped scheduler",
                                    "false report",  "stale outcomes",       "killed client",      "garbled message",
                                    "clock jump",    "repeated cuts",        "frozen machine"};
  return kNames[static_cast<std::size_t>(fault)];
}

}  // namespace

Scenario minimised(Scenario scenario, const std::function<bool(const Scenario&)>& fails) {
  return Minimiser(std::move(scenario), fails).run();
}

std::string text_of(const Scenario& scenario) {
  std::ostringstream out;
  for (const WorkerSpec& worker : scenario.workers) {
    out << "  worker " << worker.name << ": threads " << worker.threads << ", modules";
    for (const std::string& module : worker.modules) out << ' ' << module;
    if (worker.gpus > 0) out << ", GPUs " << worker.gpus;
    if (worker.is_broken) out << ", broken";
    out << (worker.supervised ? ", supervised\n" : "\n");
  }
  for (std::size_t client = 0; client < scenario.clients.size(); ++client) {
    for (const StreamSpec& stream : scenario.clients[client]) {
      out << "  stream " << stream.number << " of client " << client + 1 << ": " << stream.elements
          << " elements, shape " << static_cast<int>(stream.shape) << ", run time " << stream.function.mean_run.count()
          << " ns, batch " << stream.terms.batch << ", retries " << stream.terms.retries
          << (stream.uses_model ? ", broadcast value" : "") << (stream.pinned ? ", pinned" : "")
          << (stream.function.gpus > 0 ? ", GPUs" : "") << (stream.function.is_heavy ? ", heavy" : "")
          << (stream.cancel_percent > 0 ? ", cancels" : "") << '\n';
    }
  }
  for (const GraphSpec& graph : scenario.graphs) {
    out << "  graph " << graph.number << " of client " << graph.client + 1 << ": " << graph.tasks
        << " tasks with up to " << graph.most_inputs << " inputs\n";
  }
  if (const LauncherSpec& launcher = scenario.launcher; launcher.max_workers > 0) {
    out << "  launcher: " << launcher.min_workers << ".." << launcher.max_workers << " workers\n";
  }
  std::map<std::string, int> faults;
  for (const Fault fault : scenario.faults) ++faults[name_of(fault)];
  for (const auto& [name, count] : faults) out << "  fault " << name << ": " << count << '\n';
  return out.str();
}

}  // namespace penstock::simulation
