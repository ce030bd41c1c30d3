// Clients without the token must not be able to harm a scheduler.
#include <grpcpp/generic/generic_stub.h>
#include <gtest/gtest.h>

#include <chrono>
#include <deque>
#include <fstream>
#include <future>
#include <string>
#include <utility>
#include <vector>

#include "proto/descriptors.hpp"
#include "proto/link/channel.hpp"
#include "proto/link/listener.hpp"
#include "proto/link/token.hpp"
#include "scheduler/server.hpp"
#include "tests/support/deadline.hpp"
#include "tests/support/silent_peer.hpp"

namespace penstock::scheduler {
namespace {

constexpr std::size_t kBlock = std::size_t{1} << 20;

// Returns the peak memory of this process, which contains scheduler and client, since forget_peak().
std::size_t peak_bytes() {
  std::ifstream status("/proc/self/status");
  for (std::string line; std::getline(status, line);) {
    if (line.rfind("VmHWM:", 0) == 0) return std::stoull(line.substr(6)) * 1024;
  }
  ADD_FAILURE() << "no VmHWM in /proc/self/status";
  return 0;
}
void forget_peak() { std::ofstream("/proc/self/clear_refs") << 5; }

class Strangers : public ::testing::Test {
 protected:
  void SetUp() override { start({}); }
  void start(ServerOptions options) {
    options.port = 0;
    options.dashboard = false;
    options.token = "secret";
    const std::string host = options.address;
    auto server = Server::start(std::move(options));
    ASSERT_TRUE(server.ok()) << server.status();
    server_ = std::move(*server);
    address_ = (host == "::1" ? "[::1]" : host) + ":" + std::to_string(server_->port());
  }

  // Makes a call with this request and returns its status.
  static grpc::Status call(const std::shared_ptr<grpc::Channel>& channel, const std::string& method,
                           const grpc::ByteBuffer& request, const std::string& token = "guess") {
    grpc::GenericStub stub(channel);
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + kDeadline);
    proto_token::show(context, token);
    grpc::ByteBuffer response;
    std::promise<grpc::Status> ended;
    stub.UnaryCall(&context, "/penstock.v1.Cluster/" + method, {}, &request, &response,
                   [&](grpc::Status status) { ended.set_value(std::move(status)); });
    return ended.get_future().get();
  }

  std::unique_ptr<Server> server_;
  std::string address_;
};

TEST_F(Strangers, CannotMakeItTakeTheMemoryOfAnyRequest) {
  // The request has almost 1 GiB, the maximum size of a message. Here it takes only the memory of one block.
  const grpc::Slice block(std::string(kBlock, 'x'));
  const std::vector<grpc::Slice> blocks(1023, block);
  const grpc::ByteBuffer request(blocks.data(), blocks.size());
  const auto channel = proto_channel::connect(address_);
  for (const char* method : {"ReportExit", "HostPrograms", "ReadProgram", "ClientSession", "WorkerSession", "Other"}) {
    forget_peak();
    const std::size_t before = peak_bytes();
    EXPECT_EQ(call(channel, method, request).error_code(), grpc::StatusCode::UNAUTHENTICATED) << method;
    EXPECT_LT(peak_bytes(), before + 64 * kBlock) << method;
  }
}

TEST_F(Strangers, CannotSendASmallMessageThatBecomesALargeOne) {
  // The connection is idle while this process compresses the request, which takes long on a busy machine.
  start({.idle_timeout = std::chrono::hours(1)});
  const grpc::Slice zeros(std::string(kBlock, '\0'));
  const std::vector<grpc::Slice> blocks(128, zeros);
  const grpc::ByteBuffer request(blocks.data(), blocks.size());
  grpc::ChannelArguments arguments;
  arguments.SetCompressionAlgorithm(GRPC_COMPRESS_GZIP);
  const auto channel = grpc::CreateCustomChannel(address_, grpc::InsecureChannelCredentials(), arguments);
  forget_peak();
  const std::size_t before = peak_bytes();
  EXPECT_EQ(call(channel, "ReportExit", request).error_code(), grpc::StatusCode::UNAUTHENTICATED);
  // Compressed requests are rejected even with the token.
  EXPECT_EQ(call(channel, "ReportExit", request, "secret").error_code(), grpc::StatusCode::INVALID_ARGUMENT);
  EXPECT_LT(peak_bytes(), before + 64 * kBlock);
}

TEST_F(Strangers, AndPeersThatSendGarbageLoseOnlyThatCall) {
  const grpc::Slice garbage(std::string("\xff\xff garbage"));
  const auto channel = proto_channel::connect(address_);
  for (const char* method : {"ReportExit", "HostPrograms", "ReadProgram", "ClientSession", "WorkerSession"}) {
    const grpc::Status status = call(channel, method, grpc::ByteBuffer(&garbage, 1), "secret");
    EXPECT_EQ(status.error_code(), grpc::StatusCode::INVALID_ARGUMENT) << method << ": " << status.error_message();
  }
  const grpc::ByteBuffer empty(&garbage, 0);
  EXPECT_TRUE(call(channel, "ReportExit", empty, "secret").ok());
}

TEST_F(Strangers, AreDisconnectedWhenTheyGreetAndSayNothingMore) {
  start({.idle_timeout = std::chrono::milliseconds(300)});
  EXPECT_TRUE(SilentPeer("127.0.0.1", server_->port()).is_closed());
}

TEST_F(Strangers, CannotKeepPeersOutWithManyConnections) {
  constexpr std::size_t kTooMany = 20;
  proto_descriptors::allow_many();
  const grpc::Slice nothing;
  const grpc::ByteBuffer empty(&nothing, 0);
  for (const std::string host : {"127.0.0.1", "::1"}) {
    start({.address = host, .idle_timeout = std::chrono::hours(1)});
    const auto peer = proto_channel::connect(address_);
    ASSERT_TRUE(call(peer, "ReportExit", empty, "secret").ok());
    std::deque<SilentPeer> strangers;
    for (std::size_t i = 0; i < proto_service::Listener::kMaxStrangers + kTooMany; ++i) {
      strangers.emplace_back(host, server_->port());
    }
    EXPECT_TRUE(call(proto_channel::connect(address_), "ReportExit", empty, "secret").ok());
    for (std::size_t i = 0; i < kTooMany; ++i) EXPECT_TRUE(strangers[i].is_closed()) << host << ' ' << i;
    EXPECT_EQ(peer->GetState(false), GRPC_CHANNEL_READY) << host;
  }
}

}  // namespace
}  // namespace penstock::scheduler
