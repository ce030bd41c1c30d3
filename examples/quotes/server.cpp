// An Asio server that runs its requests on a cluster. docs/do/request-server.md explains it.
//
//   example_quotes SCHEDULER PORT
//
// A request is the line "PARCELS DEADLINE_MS". The answer is a price, "busy", "too late" or an error.
#include <asio.hpp>
#include <asio/experimental/awaitable_operators.hpp>
#include <chrono>
#include <iostream>
#include <penstock/penstock.hpp>
#include <sstream>
#include <string>

#include "pricing.hpp"

namespace {

using asio::use_awaitable;
using asio::experimental::awaitable_operators::operator||;  // NOLINT(misc-unused-using-decls): serve() uses it
using asio::ip::tcp;

long quote(int parcels) { return price_of_parcels(parcels, penstock::this_task::stop_token()); }

asio::awaitable<std::string> answer(penstock::Client client, std::string request) {
  int parcels = 0;
  int deadline_ms = 0;
  if (!(std::istringstream(request) >> parcels >> deadline_ms)) co_return "error: send PARCELS DEADLINE_MS";
  auto future = client.with({.deadline = std::chrono::milliseconds(deadline_ms)}).try_submit(quote, parcels);
  if (!future) co_return "busy";
  try {
    co_return std::to_string(co_await std::move(*future).async_get());  // a cancellation reaches the task
  } catch (const penstock::TaskTimedOut&) {
    co_return "too late";
  } catch (const penstock::TaskError& error) {
    co_return "error: " + error.text();
  }
}

asio::awaitable<void> serve(tcp::socket socket, penstock::Client client) {
  std::string line;
  co_await asio::async_read_until(socket, asio::dynamic_buffer(line, 100), '\n', use_awaitable);
  // The socket becomes readable when the caller hangs up.
  const auto first = co_await (answer(client, line) || socket.async_wait(tcp::socket::wait_read, use_awaitable));
  if (first.index() != 0) co_return;
  line = std::get<0>(first) + '\n';
  co_await asio::async_write(socket, asio::buffer(line), use_awaitable);
}

asio::awaitable<void> accept_all(tcp::acceptor* acceptor, penstock::Client client) {
  for (;;) {
    tcp::socket socket = co_await acceptor->async_accept(use_awaitable);
    asio::co_spawn(acceptor->get_executor(), serve(std::move(socket), client), asio::detached);
  }
}

}  // namespace

int main(int argc, char** argv) try {
  penstock::init();
  if (argc != 3) throw penstock::Error("usage: example_quotes SCHEDULER PORT");
  asio::io_context io;
  const auto client = penstock::Client::connect(argv[1], {.max_tasks = 500});
  tcp::acceptor acceptor(io, {asio::ip::address_v4::loopback(), static_cast<unsigned short>(std::stoi(argv[2]))});
  asio::signal_set signals(io, SIGINT, SIGTERM);
  signals.async_wait([&](std::error_code, int) { acceptor.close(); });  // open requests still get their answers
  asio::co_spawn(io, accept_all(&acceptor, client), [&](const std::exception_ptr& error) {
    if (acceptor.is_open()) std::rethrow_exception(error);
  });
  std::cerr << "listening on port " + std::to_string(acceptor.local_endpoint().port()) + '\n';
  io.run();
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
