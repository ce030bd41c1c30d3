// durable_bench FOLDER: compares the requests per second of from_http_server() with and without the option durable. 64 senders
// each wait for the answer to a request of 100 bytes before they send the next. The state file is in FOLDER.
#include <algorithm>
#include <asio/co_spawn.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/read_until.hpp>
#include <asio/use_awaitable.hpp>
#include <asio/write.hpp>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <future>
#include <string>
#include <vector>

#include "penstock/connectors/from_http_server.hpp"
#include "penstock/persist.hpp"

namespace {

using Clock = std::chrono::steady_clock;
constexpr int kSenders = 64;
constexpr int kRuns = 5;
constexpr std::chrono::seconds kTime{1};

asio::awaitable<void> send_until(Clock::time_point end, std::uint16_t port, long* answered) {
  asio::ip::tcp::socket socket(co_await asio::this_coro::executor);
  socket.connect({asio::ip::address_v4::loopback(), port});
  const std::string request = "POST / HTTP/1.1\r\nContent-Length: 100\r\n\r\n" + std::string(100, 'x');
  for (std::string answer; Clock::now() < end; answer.clear()) {
    co_await asio::async_write(socket, asio::buffer(request), asio::use_awaitable);
    co_await asio::async_read_until(socket, asio::dynamic_buffer(answer), "\r\n\r\nOK\n", asio::use_awaitable);
    ++*answered;
  }
}

double requests_per_second(const std::filesystem::path& state_file, bool durable) {
  std::promise<std::uint16_t> listens;
  long emitted = 0;
  const auto in = penstock::from_http_server(
      0, {.on_listen = [&listens](std::uint16_t port) { listens.set_value(port); }, .durable = durable});
  in.named("in").sink([&emitted](const penstock::HttpRequest&) { ++emitted; });
  in.persist(state_file, {.every = std::chrono::milliseconds{500}});
  in.start();
  const std::uint16_t port = listens.get_future().get();
  asio::io_context senders;
  long answered = 0;
  const Clock::time_point begin = Clock::now();
  for (int i = 0; i < kSenders; ++i) {
    asio::co_spawn(senders, send_until(begin + kTime, port, &answered), [](const std::exception_ptr& error) {
      if (error) std::rethrow_exception(error);
    });
  }
  senders.run();
  in.drain();
  const std::chrono::duration<double> took = Clock::now() - begin;
  in.close();
  if (emitted != answered) throw penstock::Error("the source has not emitted each answered request once");
  return static_cast<double>(answered) / took.count();
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  const std::filesystem::path folder = argv[1];
  std::vector<double> plain;
  std::vector<double> durable;
  for (int run = 0; run < kRuns; ++run) {
    plain.push_back(requests_per_second(folder / ("plain" + std::to_string(run) + ".db"), false));
    durable.push_back(requests_per_second(folder / ("durable" + std::to_string(run) + ".db"), true));
  }
  std::ranges::sort(plain);
  std::ranges::sort(durable);
  std::printf("| `from_http_server`, %d senders | requests/s, median of %d | lowest | highest |\n|---|--:|--:|--:|\n",
              kSenders, kRuns);
  std::printf("| without `durable` | %.0f | %.0f | %.0f |\n", plain[kRuns / 2], plain.front(), plain.back());
  std::printf("| with `durable` | %.0f | %.0f | %.0f |\n", durable[kRuns / 2], durable.front(), durable.back());
  std::printf("\nWith `durable`, the rate is %.0f %%.\n", 100 * durable[kRuns / 2] / plain[kRuns / 2]);
}
