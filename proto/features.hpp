// Clients, workers and the scheduler of one cluster may have different versions of Penstock. A *feature* is an addition
// to the protocol that works only if the other side knows it too. Each side lists its features in its *greeting*, the
// first message of a session, and uses one only if the other side has listed it too. The top of cluster.proto has all
// rules.
#pragma once

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

namespace penstock::proto_features {

struct Feature {
  std::string_view name;     // in the greeting; never changes
  std::string_view purpose;  // follows "cannot" in a message
};

inline constexpr Feature kManyStreams{"many streams", "show more than 200 streams of a program"};
inline constexpr Feature kStreamEnds{"stream ends", "show streams that have ended"};
inline constexpr Feature kBuilds{"builds", "compare the libraries of workers"};
inline constexpr Feature kProfiles{"profiles", "profile streams"};
inline constexpr Feature kAbandonedTasks{"abandoned tasks", "tell which unwanted tasks still run"};
inline constexpr Feature kUnits{"units", "give named units of resources to tasks"};
inline constexpr Feature kOutput{"output", "forward the output of tasks, which ClientOptions::show_output needs"};
inline constexpr Feature kOwnAnswers{"own answers", "mark its answers, which tells them from those of a proxy"};
inline constexpr Feature kOwnProcesses{"own processes", "give a client its own processes"};
inline constexpr Feature kFutureCounts{"future counts", "show the futures of a program"};
inline constexpr Feature kGaps{"gaps", "insert results into the inputs of other tasks"};

inline constexpr std::array kAll{kManyStreams, kStreamEnds, kBuilds,       kProfiles, kAbandonedTasks, kUnits,
                                 kOutput,      kOwnAnswers, kOwnProcesses, kGaps,     kFutureCounts};

// Lists all features in the greeting, which is a ClientHello, a WorkerHello or a Welcome.
template <class Greeting>
void announce(Greeting& greeting) {
  for (const Feature& feature : kAll) greeting.add_features(std::string(feature.name));
}

template <class Greeting>
bool has(const Greeting& greeting, const Feature& feature) {
  return std::ranges::find(greeting.features(), feature.name) != greeting.features().end();
}

// The message of a client that needs a feature which its scheduler lacks.
inline std::string needs_upgrade(std::string_view address, const Feature& feature) {
  return "the scheduler at " + std::string(address) + " is too old and cannot " + std::string(feature.purpose) +
         ". Upgrade penstock-scheduler to the version of Penstock that this program uses";
}

}  // namespace penstock::proto_features
