// A dashboard whose requests arrive faster than it answers them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/read.hpp>
#include <asio/write.hpp>
#include <chrono>
#include <string>
#include <system_error>
#include <thread>
#include <vector>

#include "scheduler/dashboard/server.hpp"

namespace penstock::scheduler {
namespace {

// The server checks its socket once a second. Here, several checks in a row find connections that wait.
TEST(BusyDashboard, AnswersAllConnectionsThatWait) {
  DashboardOptions options;
  options.port = 0;
  options.reuse_snapshot = std::chrono::milliseconds(0);
  const auto dashboard = Dashboard::start(options, [] {
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    return Snapshot();
  });
  ASSERT_TRUE(dashboard.ok()) << dashboard.status();

  const std::string request = "GET /api/v1/status HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
  asio::io_context context;
  std::vector<asio::ip::tcp::socket> peers;
  for (int i = 0; i < 35; ++i) {
    auto& peer = peers.emplace_back(context);
    peer.connect({asio::ip::address_v4::loopback(), (*dashboard)->port()});
    asio::write(peer, asio::buffer(request));
  }
  for (auto& peer : peers) {
    std::string response;
    std::error_code end;
    asio::read(peer, asio::dynamic_buffer(response), end);
    EXPECT_THAT(response, testing::StartsWith("HTTP/1.1 200 ")) << end.message();
  }
  EXPECT_EQ((*dashboard)->counters().reopened, 0U);
}

}  // namespace
}  // namespace penstock::scheduler
