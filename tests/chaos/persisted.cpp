// A program with persist(), which restarts.py kills. Its output files depend only on its input.
//
//   chaos_persisted HOST:PORT INPUT FOLDER [blocks]
//
// A line of INPUT has a time in milliseconds, an account and an amount. FOLDER gets the state file and the output files.
// When the program has loaded its state, it prints how many bytes of totals.txt have remained. With `blocks`, it runs another job,
// in which the workers parse and fold, and prints the size of late.txt.
#include <any>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <iostream>
#include <numeric>
#include <optional>
#include <penstock/event_time.hpp>
#include <penstock/penstock.hpp>
#include <penstock/persist.hpp>
#include <penstock/run.hpp>
#include <penstock/totals.hpp>
#include <sstream>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "runtime/sources/blocks/read_ahead.hpp"

namespace {

using namespace std::chrono_literals;
using penstock::ErrorPolicy;
using penstock::Failure;

struct Order {
  std::int64_t milliseconds = 0;
  std::int64_t account = 0;
  std::int64_t amount = 0;
};

Order parse(const std::string& line) {
  Order order;
  std::istringstream fields(line);
  if (!(fields >> order.milliseconds >> order.account >> order.amount)) throw std::invalid_argument("not an order");
  return order;
}

penstock::EventTime time_of(const Order& order) {
  return penstock::EventTime(std::chrono::milliseconds(order.milliseconds));
}
std::int64_t account_of(const Order& order) { return order.account; }
std::int64_t region_of(const Order& order) { return order.account % 5; }
std::int64_t amount_of(const Order& order) { return order.amount; }
Order with_fee(const Order& order) { return {order.milliseconds, order.account, order.amount + 1}; }
Order checked(const Order& order) {
  if (order.amount < 0) throw std::invalid_argument("a negative amount");
  return order;
}
std::int64_t add_order(std::int64_t balance, const Order& order) { return balance + order.amount; }
std::int64_t sum_of(const std::vector<std::int64_t>& amounts) {
  return std::accumulate(amounts.begin(), amounts.end(), std::int64_t{0});
}

std::string line_of(const std::vector<std::int64_t>& numbers) {
  std::string line;
  for (const std::int64_t number : numbers) line += (line.empty() ? "" : " ") + std::to_string(number);
  return line;
}
std::string order_line(const Order& order) { return line_of({order.milliseconds, order.account, order.amount}); }
std::string balance_line(const std::pair<std::int64_t, std::int64_t>& balance) {
  return line_of({balance.first, balance.second});
}
std::string window_line(const penstock::KeyedWindowResult<std::int64_t, std::int64_t>& window) {
  return line_of(
      {window.start.time_since_epoch() / 1ms, window.key, window.value, static_cast<std::int64_t>(window.revision)});
}
std::string bad_line(const Failure& failure) { return std::any_cast<std::string>(failure.element); }
std::string rejected_line(const Failure& failure) { return order_line(std::any_cast<Order>(failure.element)); }

int run_job(const penstock::Client& client, const std::string& input, const std::string& folder) {
  const auto write = [&folder](const auto& stream, const std::string& name) {
    stream.sink_to_textfile(folder + "/" + name, {.truncate = true}).named(name);
  };
  const penstock::Stream<Failure> bad;
  const penstock::Stream<Failure> rejected;
  write(bad.map(bad_line), "bad.txt");
  write(rejected.map(rejected_line), "rejected.txt");

  const auto lines = penstock::from_textfile(input).named("input");
  // A snapshot waits for the elements in flight, so a small limit gives many snapshots.
  const auto orders = lines.map(parse)
                          .on_error(ErrorPolicy::dead_letter(bad))
                          .event_time(time_of, {.max_delay = 200ms})
                          .named("time")
                          .scatter(client, {.max_in_flight = 64})
                          .map(with_fee);

  const auto balances = orders.keyed_accumulate(account_of, add_order, std::int64_t{0}).named("balances");
  balances.gather().map(balance_line).sink_to_textfile(folder + "/balances.txt", {.buffer_bytes = 4096}).named("out");

  const auto on_order = [](std::int64_t& sum, const auto& order, auto& context) {
    sum = add_order(sum, order);
    context.cancel_timers();
    context.wake_at(context.time() + 500ms);
  };
  const auto on_pause = [](std::int64_t& sum, auto& context) {
    context.emit(sum);
    if (sum % 3 == 0) context.forget();
  };
  const auto pauses =
      orders.keyed_process<std::int64_t>(account_of, std::int64_t{0}, on_order, on_pause, {.process_late = true});
  write(pauses.named("pauses").gather(), "pauses.txt");

  const auto amounts = orders.map(amount_of);
  write(amounts.accumulate(std::plus<std::int64_t>(), std::int64_t{0}).named("total").gather(), "totals.txt");
  const auto batches = amounts.partition(7).named("batches").map(sum_of);
  write(batches.sliding_window(3).named("recent").map(sum_of).gather(), "batches.txt");

  const auto windows = orders.map(checked)
                           .gather()
                           .on_error(ErrorPolicy::dead_letter(rejected))
                           .tumbling(1s, {.allowed_lateness = 1s})
                           .by(region_of)
                           .sum(amount_of);
  write(windows.named("windows").map(window_line), "windows.txt");
  write(windows.late().map(order_line), "late.txt");

  lines.persist(folder + "/state.db", {.every = 10ms});
  std::cout << std::filesystem::file_size(folder + "/totals.txt") << std::endl;
  return penstock::run(lines);
}

// None, one or two.
std::vector<Order> shares_of(const Order& order) { return {static_cast<std::size_t>(order.account % 3), order}; }
Order with_rate(const Order& order, const std::optional<Order>& rate) {
  return {order.milliseconds, order.account, order.amount * (rate ? rate->amount : 1)};
}

int run_blocks(const penstock::Client& client, const std::string& input, const std::string& folder) {
  penstock::detail::block_sizes() = {.least = 4096, .most = 16'384, .suit_all_streams = true};
  const auto write = [&folder](const auto& stream, const std::string& name) {
    stream.sink_to_textfile(folder + "/" + name, {.truncate = true}).named(name);
  };
  const penstock::Stream<Failure> bad;
  write(bad.map(bad_line), "bad.txt");
  const auto lines = penstock::from_textfile(input).named("input");
  const auto scattered = lines.scatter(client);
  const auto orders = scattered.map(parse);
  const auto windows = orders.event_time(time_of, {.max_delay = 200ms}).hopping(4s, 2s).by(region_of).sum(amount_of);
  write(windows.named("windows").gather().on_error(ErrorPolicy::dead_letter(bad)).map(window_line), "windows.txt");
  write(windows.late().gather().map(order_line), "late.txt");

  write(scattered.gather(), "lines.txt");
  const auto rates = penstock::from_iterable(std::vector<Order>{{0, 1, 3}, {0, 2, 7}}).named("rates");
  const auto shares =
      orders.map(shares_of).flatten().look_up(rates).by(region_of, account_of).named("rated").starmap(with_rate);
  write(shares.map(order_line).gather().on_error(ErrorPolicy::skip()), "shares.txt");
  const auto regions = shares.by(region_of).sum(amount_of).named("regions").gather().on_error(ErrorPolicy::skip());
  write(regions.map([](const auto& total) { return line_of({total.key, total.value}); }), "regions.txt");

  lines.persist(folder + "/state.db", {.every = 10ms});
  std::cout << std::filesystem::file_size(folder + "/late.txt") << std::endl;
  return penstock::run(lines, rates);
}

}  // namespace

int main(int argc, char** argv) {
  penstock::init();
  if (argc != 4 && argc != 5) {
    std::cerr << "usage: chaos_persisted HOST:PORT INPUT FOLDER [blocks]\n";
    return 2;
  }
  try {
    return (argc == 4 ? run_job : run_blocks)(penstock::Client::connect(argv[1], {.connect_timeout = 60s}), argv[2],
                                              argv[3]);
  } catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
  }
}
