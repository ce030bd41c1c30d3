// Makes sure that only one copy of a program runs each shard of a state in PostgreSQL. That copy, the *holder*, has the
// shard's lock, and the other copies wait as standbys. This file takes the lock, keeps it, and takes it again after an
// outage. The store of persist() (store.cpp) runs all its transactions through it.
//
// The lock is an advisory lock, which lasts as long as the session. The server ends a session that is silent for
// takeover_after, an option of persist(). So each answer proves that no other copy can take over until that time after
// the statement was sent. The answer therefore renews the *lease*, which is the copy's right to publish output.
//
// Each copy that takes the lock writes a random *token* into the shard's row in penstock_states. After an outage, the
// token tells whether another copy has had the shard in between. A restored backup may have the same token, but it has
// an earlier snapshot or is a new table, which has other locks. So the holder watches its row, and no copy takes over
// until the holder has left the old table.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>

#include "absl/functional/function_ref.h"
#include "runtime/connectors/postgres/state/copy_membership.hpp"
#include "runtime/connectors/postgres/state/handover.hpp"
#include "runtime/state/lease.hpp"

namespace penstock::postgres {

// Holds the lock of one shard, and runs transactions on the session that has it. A thread of its own shares that
// session, and sends heartbeats between the transactions. Once the lock is lost to another copy, it is never taken
// again. Use the object on one thread at a time.
class StateLock {
 public:
  using Work = absl::FunctionRef<void(StateSession&)>;

  // Blocks as a standby until it has the lock of a shard. Throws Error.
  explicit StateLock(detail::StateClaim claim);
  ~StateLock();
  StateLock(const StateLock&) = delete;
  StateLock& operator=(const StateLock&) = delete;

  const detail::StateClaim& claim() const { return claim_; }
  // Returns the id of the shard's row in penstock_states.
  std::uint64_t id() const { return id_; }
  Shard shard() const { return {shard_, claim_.shards}; }
  // Returns the flag that tells the graph to pause its sources, because the number of shards is about to change.
  const std::shared_ptr<detail::DrainOrder>& drain_order() const { return drain_order_; }
  const std::shared_ptr<detail::Lease>& lease() const { return lease_; }
  // Returns the time at which the first of several shards began. It is known only if this shard had no snapshot when
  // this copy took it.
  std::optional<std::chrono::system_clock::time_point> start_of_shards() const { return start_of_shards_; }

  // Runs `work` in a transaction. If the connection breaks, it waits for the lock and runs it again. Throws Error.
  void transact(Work work);
  // Runs `work` as transact() does, and records the snapshot with this number in the same transaction. It first checks
  // that the shard's row still belongs to this copy. `readiness` says whether new shards could continue from this
  // snapshot.
  void commit(std::uint64_t number, const detail::SnapshotContent& snapshot,
              const std::function<detail::Readiness()>& readiness, Work work);

 private:
  void wait_as_standby();
  // Takes the lock of a free shard, if there is one. `reconnected_at` is the server's time in seconds at the end of the
  // last outage, or "0". Earlier holders get takeover_after from then on to come back.
  bool try_to_take(bool has_waited, const std::string& reconnected_at);
  bool is_reserved();
  void look_around();
  void check_row(bool is_for_update);
  void beat();
  void follow_reshard();
  void note_readiness();
  bool lose_if_replaced();
  void end_stalled_holders();
  // Begins the work of a holder, after this copy has got the lock or has got it back.
  void hold();
  void keep();
  void take_again();
  // After note_outage(), the lease is in doubt, and the copy tries to get the lock back. After lose(), it never does.
  void note_outage(const std::string& why);
  void lose(const std::string& why);
  bool is_out_of_patience();
  void tell(const std::string& news) const;
  std::string title() const;

  const detail::StateClaim claim_;
  const std::string token_;
  const std::shared_ptr<detail::Lease> lease_ = std::make_shared<detail::Lease>();
  const std::shared_ptr<detail::DrainOrder> drain_order_ = std::make_shared<detail::DrainOrder>();
  std::uint64_t id_ = 0;
  std::size_t shard_ = 0;
  std::optional<std::chrono::system_clock::time_point> start_of_shards_;
  std::atomic<bool> is_closing_{false};
  std::atomic<std::uint64_t> committed_{0};  // the number of the last snapshot

  detail::Mutex mutex_;  // for the members below, while the thread runs
  std::condition_variable closing_;
  StateSession session_;
  CopyMembership membership_{claim_};
  Handover handover_{claim_};
  std::string space_;  // the first key of the advisory lock: the OID that penstock_states had
  // This describes the last snapshot that this copy has sent.
  struct {
    std::uint64_t number = 0;
    std::string samples;
    std::function<detail::Readiness()> readiness;
    std::string column;  // the value of the column key_sample
  } sent_;
  bool may_reshard_ = true;  // the tables have format 2
  bool is_draining_ = false;
  bool has_own_number_ = false;  // the state had the claim's number of shards at the last look_around()
  // Whether this copy has warned of a state with the same name in another schema.
  bool has_namesake_ = false;
  bool has_lock_ = false;
  // The time from which is_out_of_patience() counts while the program is ending.
  Duration patient_since_ = detail::Lease::now();
  std::thread keeper_;
};

}  // namespace penstock::postgres
