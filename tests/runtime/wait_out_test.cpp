#include <gmock/gmock.h>

#include <csignal>
#include <functional>
#include <stdexcept>
#include <string>
#include <vector>

#include "penstock/own_node.hpp"
#include "penstock/runtime.hpp"
#include "tests/support/matchers.hpp"

namespace penstock::wait_out_tests {
namespace {

using namespace std::chrono_literals;
using matchers::ElementsAre;

using Call = std::function<int(int)>;

class Sends : public detail::SendingSink<Sends, int> {
 public:
  Sends(const NodeContext& context, Call call) : SendingSink(context, "sends", 1), call_(std::move(call)) {}
  void send(int value, Sent sent) {
    call_(value);
    sent(nullptr);
  }

 private:
  Call call_;
};

// Each kind of node has its own code for retries.
void attach(const std::string& kind, const Stream<int>& in, const Call& call, const ErrorPolicy& policy) {
  const auto of_batch = [call](const std::vector<int>& batch) { return std::vector{call(batch.front())}; };
  if (kind == "map") in.map(call).on_error(policy);
  if (kind == "map_blocking") in.buffer(1).map_blocking(call).on_error(policy);
  if (kind == "map_batches") in.map_batches(of_batch, {.size = 1}).on_error(policy);
  if (kind == "sink") in.attach_sink<Sends>(call).on_error(policy);
}

struct WaitOut : ::testing::TestWithParam<std::string> {
  VirtualLoop loop;
  Stream<int> in{loop};
};

TEST_P(WaitOut, RetriesAnOutageWithPausesUpToTheLimit) {
  std::vector<long> times;
  const auto call = [&](int x) {
    times.push_back(loop.elapsed() / 1ms);
    return times.size() > 100 ? x : throw Unavailable("down");
  };
  attach(GetParam(), in, call, ErrorPolicy::wait_out(ErrorPolicy::raise(), 1s));
  in.emit(1);
  in.close();
  ASSERT_EQ(times.size(), 101);
  EXPECT_THAT(std::vector(times.begin(), times.begin() + 7), ElementsAre(0, 100, 300, 700, 1500, 2500, 3500));
}

TEST_P(WaitOut, HandsOtherErrorsToTheOtherPolicyWhoseRetriesItDoesNotUseUp) {
  const Stream<Failure> errors;
  std::vector<std::string> failed;
  errors.sink([&](const Failure& failure) { failed.push_back(failure.message()); });
  int calls = 0;
  const auto call = [&](int /*x*/) -> int {
    if (++calls <= 5) throw Unavailable("down");
    throw std::runtime_error("bad");
  };
  attach(GetParam(), in, call, ErrorPolicy::wait_out(ErrorPolicy::retry(2, 0s, ErrorPolicy::dead_letter(errors))));
  in.emit(1);
  in.drain();
  EXPECT_EQ(calls, 8);
  EXPECT_THAT(failed, ElementsAre("bad"));
}

TEST_P(WaitOut, EndsAtASignalWithoutLosingTheElement) {
  bool is_done = true;
  const auto body = [&](Emitter<int> out) -> asio::awaitable<void> {
    Token token = Token::with_result([&](bool done) { is_done = done; });
    co_await out.emit(1, std::move(token));
    co_await out.pause(24h * 365);
  };
  const auto source = from_coroutine<int>(body, {.loop = LoopThread()});
  const auto call = [calls = std::make_shared<int>()](int /*x*/) -> int {
    if (++*calls == 2) std::raise(SIGINT);
    throw Unavailable("down");
  };
  attach(GetParam(), source, call, ErrorPolicy::wait_out(ErrorPolicy::skip(), 1h));
  EXPECT_EQ(run(source), 1);
  EXPECT_FALSE(is_done);
}

INSTANTIATE_TEST_SUITE_P(Nodes, WaitOut, ::testing::Values("map", "map_blocking", "map_batches", "sink"));

TEST(WaitOutPolicy, IsRefusedForASourceAndWithoutAPause) {
  EXPECT_THROW(from_iterable(std::vector{1}).on_error(ErrorPolicy::wait_out()), Error);
  EXPECT_THROW(ErrorPolicy::wait_out(ErrorPolicy::skip(), 0s), Error);
}

}  // namespace
}  // namespace penstock::wait_out_tests
