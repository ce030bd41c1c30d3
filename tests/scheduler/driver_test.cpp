#include "scheduler/driver.hpp"

#include <gtest/gtest.h>

#include <string>
#include <variant>
#include <vector>

#include "scheduler/wire.hpp"

namespace penstock::scheduler {
namespace {

TEST(SchedulerDriver, AnswersTheReportOfAHostOnceWhenItStops) {
  Driver driver({});
  std::vector<grpc::StatusCode> answers;
  const auto report = [&] {
    v1::HostReport message;
    message.set_protocol(proto_limits::kProtocolVersion);
    message.set_name("host");
    message.set_instance(1);
    message.set_max_programs(1);
    driver.reported(std::move(message),
                    [&](const grpc::Status& status, const v1::HostOrders&) { answers.push_back(status.error_code()); });
  };
  report();
  driver.shut_down();
  ASSERT_EQ(answers, std::vector{grpc::StatusCode::UNAVAILABLE});
  report();  // the core answers the first report now, and not with the next heartbeat
  driver.shut_down();
  EXPECT_EQ(answers, (std::vector{grpc::StatusCode::UNAVAILABLE, grpc::StatusCode::UNAVAILABLE}));
}

// A client that calls withdraw() and then published() may send both in one message.
TEST(SchedulerWire, WithdrawsNamesBeforeItAnswersRequests) {
  wire::ClientFrame frame;
  frame.batch.add_withdraw("name");
  frame.batch.add_requests()->set_published(true);
  const std::vector<Event> events = wire::events_of(ClientId{1}, std::move(frame));
  ASSERT_GE(events.size(), 2u);
  EXPECT_TRUE(std::holds_alternative<NameWithdrawn>(events[events.size() - 2]));
  EXPECT_TRUE(std::holds_alternative<NamesAsked>(events.back()));
}

}  // namespace
}  // namespace penstock::scheduler
