// The client's side: watches the variables that its functions can reach, and takes a new snapshot when one has changed.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "penstock/detail/tasks/stage.hpp"

namespace penstock::proto_globals {

struct Variable;

// One variable of a snapshot, in a form that does not depend on the addresses of this process.
struct SentValue {
  const Variable* variable = nullptr;
  std::optional<std::uint64_t> hash = {};  // of the value; empty if each worker keeps its own initial value
  std::vector<std::uint64_t> kept = {};    // as in the message GlobalBlock
  bool is_incomplete = false;              // it has changed, and the hash does not cover all that it points to
};

// The variables and the surroundings at one moment. It never changes.
struct Snapshot {
  std::string bytes;                              // a serialised v1::Globals
  std::vector<std::shared_ptr<const void>> uses;  // the broadcast values that it names
  std::vector<SentValue> values = {};             // ordered by address
  bool is_refused = false;                        // as in Globals::refusal
};
using SnapshotPtr = std::shared_ptr<const Snapshot>;

// The variables of some functions. Thread-safe.
class Watch {
 public:
  virtual ~Watch() = default;

  // Says how much is compared.
  enum class Depth : std::uint8_t {
    kSmallVariables,
    kElement,  // everything, but the working directory only if the functions may use paths
    kTask,     // everything
  };

  // Returns the same snapshot as before if nothing has changed.
  virtual SnapshotPtr look(Depth depth) = 0;
  // Returns whether look() gives this snapshot.
  virtual bool is_current(const SnapshotPtr& snapshot, Depth depth) = 0;
  // Returns whether look() always gives the same snapshot.
  virtual bool is_constant() const = 0;
  // Returns whether the arguments of a task can bring further functions. Then look again after they are encoded.
  virtual bool takes_functions() const = 0;
};
using WatchPtr = std::shared_ptr<Watch>;

// The address and the size of some objects.
using Extents = std::vector<std::pair<std::uintptr_t, std::size_t>>;

// The watches of one client. Thread-safe.
class Watches {
 public:
  // Offers a large value to the workers while the result exists.
  using Broadcast = std::function<std::shared_ptr<const void>(const std::string& name, const std::string& bytes)>;

  explicit Watches(Broadcast broadcast);

  // `is_pinned` says that the tasks are meant for one worker. Those of run_on_all() then count as a set-up.
  WatchPtr of(std::span<const detail::Stage> stages, bool is_pinned);
  // Returns the snapshot for a function of set_up(). The objects that it makes may call further code, so later watches
  // include this function. `extents` are those of its arguments.
  SnapshotPtr add_set_up(const detail::Stage& stage, const Extents& extents);

  struct Shared;

 private:
  const std::shared_ptr<Shared> shared_;
};

// Returns why this program cannot have worker processes, or an empty text.
std::string reason_against_workers();

}  // namespace penstock::proto_globals
