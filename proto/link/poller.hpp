// gRPC reports each finished read or write, an *operation*, through a completion queue. A Poller owns such a queue, and
// the threads that take the operations from it and run their handlers. The connections and servers in this folder use
// it.
//
// gRPC's own callback threads hand each event from one to the other, which doubles the context switches of a round
// trip. Here the thread that has read a message also handles it.
#pragma once

#include <grpcpp/completion_queue.h>

#include <atomic>
#include <cstddef>
#include <memory>
#include <thread>
#include <vector>

#include "absl/functional/function_ref.h"

namespace penstock::proto_link {

// The tag of an operation of gRPC. It may be used again when done() has been called.
class Operation {
 public:
  // Returns the tag for gRPC.
  void* start() {
    started_.fetch_add(1, std::memory_order_release);  // clang would turn an exchange into a store, which orders less
    return this;
  }
  // The poller calls this function when the operation has completed.
  void finish(bool ok) {
    static_cast<void>(started_.load(std::memory_order_acquire));
    done(ok);
  }

 protected:
  ~Operation() = default;

 private:
  virtual void done(bool ok) = 0;

  // Orders start() before done(). gRPC does that too, but ThreadSanitizer cannot see it.
#ifdef __SANITIZE_THREAD__
  static inline std::atomic<unsigned> started_{0};  // shared, because an in-process write completes another's read
#else
  std::atomic<unsigned> started_{0};
#endif
};

// Calls a member function when it is done.
template <class Owner>
class OperationOf final : public Operation {
 public:
  OperationOf(Owner& owner, void (Owner::*then)(bool)) : owner_(owner), then_(then) {}

 private:
  void done(bool ok) override { (owner_.*then_)(ok); }

  Owner& owner_;
  void (Owner::*const then_)(bool);
};

class Loan;

// A completion queue and its threads. Operations must not block them. Everything that uses the queue shares this
// object.
class Poller {
 public:
  explicit Poller(std::unique_ptr<grpc::CompletionQueue> queue = std::make_unique<grpc::CompletionQueue>());
  // All operations must be done.
  ~Poller();
  Poller(const Poller&) = delete;
  Poller& operator=(const Poller&) = delete;

  // Returns the running poller that connections of this process may share. It ends with its last user.
  //
  // gRPC lets one thread of the process wait for all sockets, and passes this role on after each message. With a thread
  // for each of many sockets, most of the time goes into waking them.
  static std::shared_ptr<Poller> shared();

  // Calls done(true) after the few operations that are done already. Call it only on a thread of a poller.
  //
  // This is for starting the next read, which makes gRPC 1.51 send a window update. Forwarding the message is more
  // urgent.
  static void defer(Operation& operation);
  // Tells this thread's poller the size of a message that it has read. After small messages in quick succession, the
  // thread polls for a moment instead of sleeping. A large message ends that.
  static void has_read(std::size_t bytes);

  // Handles operations on the calling thread until is_done(), or until no further one follows soon. This saves a
  // hand-off for a thread that would otherwise sleep until a message wakes it. It does nothing unless messages follow
  // each other closely. After is_done(), the poller's own thread waits for up to a millisecond for the next call. The
  // poller must have only one thread.
  void take_over(absl::FunctionRef<bool()> is_done);
  // Works like take_over(), but also if messages are rare. The calling thread then sleeps in place of the poller's own.
  // After a message of more than 512 bytes, it only does what take_over() does.
  void stand_in(absl::FunctionRef<bool()> is_done);
  // Makes the thread in stand_in() call is_done() again. Call it whenever the result of that function may have changed.
  void interrupt();
  // Ends the wait of the poller's thread after take_over() or stand_in(), because no further call follows. It does not block.
  void hand_back();

  // Starts the threads. Call it once.
  void start(unsigned threads = 1);
  bool has_one_thread() const { return threads_.size() == 1; }
  grpc::CompletionQueue* queue() const { return queue_.get(); }

 private:
  const std::shared_ptr<grpc::CompletionQueue> queue_;
  const std::shared_ptr<Loan> loan_;
  std::vector<std::thread> threads_;
};

}  // namespace penstock::proto_link
