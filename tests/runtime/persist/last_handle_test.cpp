// The last handle of a persisted graph waits for a snapshot that is being written, and for its error.
#include <optional>

#include "penstock/own_node.hpp"
#include "tests/runtime/persist/support.hpp"
#include "tests/runtime/slow_call.hpp"

namespace penstock::persist_tests {
namespace {

// Calls a function on the writer's thread before each commit.
class CommitHook : public Operator<CommitHook, int, int> {
 public:
  CommitHook(const NodeContext& context, std::function<void()> hook)
      : Operator(context, "commit_hook"), hook_(std::move(hook)) {}
  void receive(int /*element*/, Delivery& /*delivery*/) {}
  void saves(SavedState& saved) override { saved.before_commit(hook_); }

 private:
  std::function<void()> hook_;
};

struct LastHandle : PersistCase {
  // Starts a graph whose periodic snapshots fail after a call of `before_failure`.
  void start(const std::function<void()>& before_failure, const std::function<void()>& on_error) {
    in.emplace(thread);
    const auto hook = [before_failure, main = std::this_thread::get_id()] {
      // persist() writes the first snapshot itself.
      if (std::this_thread::get_id() == main) return;
      before_failure();
      throw Error("the disk is full");
    };
    in->handle(in->attach<CommitHook>(hook)).named("hook");
    in->set_error_handler([on_error](const std::exception_ptr& /*error*/) { on_error(); });
    in->persist("state.db", {.every = 1ms});
  }

  penstock::testing::SlowCall call;
  LoopThread thread;
  std::optional<Stream<int>> in;
};

TEST_F(LastHandle, WaitsForTheErrorHandler) {
  start([] {}, [&] { call.run(); });
  ASSERT_TRUE(call.begins());
  call.expect_awaited_by([&] { in.reset(); });
}

TEST_F(LastHandle, WaitsForASnapshotAndItsError) {
  int errors = 0;
  start([&] { call.run(); }, [&] { ++errors; });
  ASSERT_TRUE(call.begins());
  call.expect_awaited_by([&] {
    in.reset();
    EXPECT_EQ(errors, 1);
    EXPECT_FALSE(std::filesystem::exists("state.db-wal"));
  });
}

}  // namespace
}  // namespace penstock::persist_tests
