// The interface between persist() and the two stores of its snapshots: an SQLite file, and PostgreSQL.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "penstock/loop.hpp"
#include "penstock/shard.hpp"
#include "runtime/state/node_changes.hpp"
#include "runtime/state/reshard/readiness.hpp"
#include "runtime/state/reshard/reshard_spec.hpp"

namespace penstock::detail {

class HealthProbe;
class Lease;

inline constexpr unsigned kKeyBits = 40;  // of a row within its node
inline constexpr std::size_t kMostShards = 1024;

// The columns of a node that stay the same during a run.
struct FileNodeHeader {
  static constexpr std::uint64_t kMayVanish = 1;     // Penstock has given it its name
  static constexpr std::uint64_t kWasForgotten = 2;  // so PersistOptions::forget has done its work
  static constexpr std::uint64_t kWasDivided = 4;    // see KeyPlacement
  static constexpr std::uint64_t kIsStranded = 8;    // outside shard 0, and older than an exchange without a key
  static constexpr unsigned kReshardModeShift = 8;
  static constexpr const char* kRowCounts = "row counts";  // a kind: see persist/saved_counts.hpp

  bool has_row_counts() const { return kind == kRowCounts; }
  ReshardMode mode() const { return static_cast<ReshardMode>(flags >> kReshardModeShift & 0xFFU); }

  std::uint64_t id = 0;  // 0 for a node that is not in the file
  std::string name;
  std::string kind;
  std::string signature;           // one line for each slot
  std::string recorded_signature;  // the same
  std::uint64_t flags = 0;
};

struct FileHeader {
  std::vector<FileNodeHeader> nodes;   // in the order of the plans
  std::vector<std::uint64_t> dropped;  // the ids of nodes that the first snapshot removes
  Shard shard = {};
  std::size_t most_shards = 0;          // 0 unless a program keeps the state on a server
  std::string refusal_to_reshard = {};  // each reason follows a line break
};

struct StoredNode {
  FileNodeHeader header;
  std::string position;
  std::uint64_t keys = 0;
  std::string state;
  std::string watermarks;
  std::string recorded;
  std::vector<LoadedRow> rows;  // sorted by key
};

struct StoredState {
  std::uint64_t number = 0;  // of the snapshot; 0 in a new file
  std::chrono::system_clock::time_point taken_at;
  std::vector<StoredNode> nodes;
  std::deque<std::string> blocks;  // have the values of the rows
  Shard shard = {};
  std::optional<std::chrono::system_clock::time_point> start_of_shards = {};  // see NodeState
  Readiness readiness = {};
  // After a change of the number of shards, until this one has a snapshot: the states of all former shards.
  std::vector<std::shared_ptr<const StoredState>> former = {};
};

struct SnapshotContent {
  std::vector<NodeChanges> nodes;  // in the order of the plans
  std::chrono::system_clock::time_point taken_at = std::chrono::system_clock::now();
  bool is_periodic = false;  // nobody has asked for it; set before its cuts start
  bool is_at_end = false;    // of the input; the same
  bool is_draining = false;  // see SnapshotCoordinator; the same
};

// It has the state to itself. Its functions throw Error. Not thread-safe.
class StateStore {
 public:
  virtual ~StateStore() = default;

  virtual StoredState read() = 0;
  // Synchronises the output files, and commits all changes or none. The nodes must be finished. Returns false if a
  // periodic snapshot has no changes, so that nothing was written.
  bool write(const FileHeader& header, const SnapshotContent& snapshot);
  // Writes a whole state into a store that has none.
  void fill(const StoredState& state);
  // In bytes.
  virtual std::uint64_t size() const = 0;
  // Null if the number of shards cannot change.
  virtual std::shared_ptr<DrainOrder> drain_order() const { return nullptr; }
  // Of the last snapshot.
  std::uint64_t number() const { return number_; }
  // Null if no other copy of the program can take the state away.
  virtual std::shared_ptr<Lease> lease() const { return nullptr; }
  // Null for a store that shards cannot share. The result may outlive the store.
  virtual std::unique_ptr<Mailbox> open_mailbox() { return nullptr; }

 protected:
  // Throws if the state is gone, or belongs to another copy.
  virtual void check_owned() = 0;
  // Writes snapshot number() + 1. `stored` has the indices of the nodes to write.
  virtual void commit(const FileHeader& header, const SnapshotContent& snapshot,
                      const std::vector<std::size_t>& stored) = 0;

  std::uint64_t number_ = 0;
  std::function<Readiness()> readiness_;  // of the snapshot in commit()

 private:
  std::optional<std::size_t> digest_;  // of the last snapshot
};

// A state on a server.
struct StateEntry {
  std::string name;
  Shard shard;
  std::uint64_t number;  // of its snapshot
  std::uint64_t bytes;
  std::string holder;  // empty if nobody runs it
  std::uint64_t format = 1;
  bool has_exchange = false;
  std::uint64_t mail_bytes = 0;  // that it has not read
  std::size_t next_shards = 0;   // while the number is changing
  bool is_former = false;        // the new shards continue from it
};

// Says which state of a server a copy wants.
struct StateClaim {
  std::string subject;  // begins messages
  std::string address;
  std::string name;
  std::optional<std::size_t> shard = {};  // none: any that is free
  std::size_t shards = 1;
  Duration takeover_after = std::chrono::seconds{10};
  bool is_program = true;  // a tool waits neither for the server nor for the lock
  std::function<bool()> is_interrupted = [] { return false; };
  bool may_stand_by = true;
  // A standby calls it regularly with the states that it could get, and says whether it has reached all its servers. A state
  // that is being taken over has the number 0. It must not block, and its Error ends the wait.
  // It returns the shards whose states it could load.
  std::function<std::vector<std::size_t>(std::vector<StateEntry>, bool has_reached)> while_waiting = {};
  std::vector<std::shared_ptr<HealthProbe>> servers = {};
  // Those of the sources that cannot read their elements again. Null for such a source without a server.
  std::vector<std::shared_ptr<HealthProbe>> servers_without_replay = {};
  bool has_exchange = false;
};

// penstock::postgres implements it, so that other programs need no libpq. Its functions throw Error.
class StateServer {
 public:
  using Entry = StateEntry;

  // Blocks as a standby until it has the lock.
  virtual std::unique_ptr<StateStore> take(StateClaim claim) const = 0;
  // These two need no lock, and change nothing.
  virtual std::vector<Entry> list(const std::string& address) const = 0;
  virtual StoredState peek(const std::string& address, const Entry& entry,
                           std::function<bool()> is_cancelled) const = 0;
  // Blocks until the number of shards has changed. After the timeout, it withdraws the request and throws.
  virtual ReshardResult reshard(const std::string& address, const ReshardRequest& request) const = 0;

 protected:
  ~StateServer() = default;
};

// Ends the refusal of a changed number of shards. `steps` say how to change it.
std::string steps_to_reshard(std::size_t before, std::size_t now, const std::string& steps);

}  // namespace penstock::detail
