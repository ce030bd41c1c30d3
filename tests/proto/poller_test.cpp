#include "proto/link/poller.hpp"

#include <grpcpp/alarm.h>
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <thread>

#include "tests/client/becomes_true.hpp"

namespace penstock::proto_link {
namespace {

// Operations that follow each other at once. Each defers the start of the next one, as a read does.
class Series {
 public:
  explicit Series(Poller& poller) : poller_(poller) { begin(true); }
  ~Series() {
    stops_ = true;
    EXPECT_TRUE(becomes_true([this] { return has_stopped_.load(); }));
  }

  std::atomic<int> on_test_thread{0};
  std::atomic<int> on_other_thread{0};

 private:
  void begin(bool /*ok*/) {
    if (stops_) {
      has_stopped_ = true;
      return;
    }
    alarm_ = std::make_unique<grpc::Alarm>();
    alarm_->Set(poller_.queue(), gpr_inf_past(GPR_CLOCK_MONOTONIC), ending_.start());
  }
  void end(bool /*ok*/) {
    ++(std::this_thread::get_id() == test_thread_ ? on_test_thread : on_other_thread);
    Poller::defer(beginning_);
  }

  Poller& poller_;
  const std::thread::id test_thread_ = std::this_thread::get_id();
  std::unique_ptr<grpc::Alarm> alarm_;
  OperationOf<Series> beginning_{*this, &Series::begin};
  OperationOf<Series> ending_{*this, &Series::end};
  std::atomic<bool> stops_{false};
  std::atomic<bool> has_stopped_{false};
};

TEST(Poller, IsNotTakenOverWhileItIsIdle) {
  Poller poller;
  poller.start();
  poller.take_over([] {
    ADD_FAILURE() << "the thread looks for operations";
    return true;
  });
}

TEST(Poller, ContinuesTheWorkOfAThreadThatTookOverAndDoesNotComeBack) {
  Poller poller;
  poller.start();
  const Series series(poller);
  ASSERT_TRUE(becomes_true([&] {
    poller.take_over([&] { return series.on_test_thread > 0; });
    return series.on_test_thread > 0;
  }));
  const int before = series.on_other_thread;
  EXPECT_TRUE(becomes_true([&] { return series.on_other_thread > before + 100; }));
  EXPECT_EQ(series.on_test_thread, 1);
}

TEST(Poller, IsSharedUntilItsLastUserHasEnded) {
  const std::weak_ptr<Poller> first = Poller::shared();
  EXPECT_TRUE(first.expired());
  const auto second = Poller::shared();
  EXPECT_EQ(Poller::shared(), second);
  const Series series(*second);
  EXPECT_TRUE(becomes_true([&] { return series.on_other_thread > 0; }));
}

}  // namespace
}  // namespace penstock::proto_link
