// The examples in the comments of runtime/include/penstock/nodes, with the declarations that they need. They are only
// compiled. docs_test.py checks that every example is here.
#include <asio/awaitable.hpp>
#include <chrono>
#include <iostream>
#include <penstock/key_states.hpp>
#include <penstock/runtime.hpp>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

using namespace std::chrono_literals;

namespace examples::nodes {

struct Order {
  std::string symbol;
  double price;
};
struct Position {};
struct Page {};

constexpr auto print = [](const auto& x) { std::cout << x << '\n'; };
int f(int x);
void process(int x);
void write_to_disk(int x);
void send(int x);
void write_batch(const std::vector<int>& batch);
void write_orders(const std::vector<Order>& orders);
void log_order(const Order& order);

void accumulate(penstock::Stream<double> prices) {
  prices.accumulate([](double sum, double price) { return sum + price; }, 0.0).sink(print);

  // Emits the change since the previous price.
  prices.accumulate([](double previous, double price) { return std::pair(price, price - previous); }, 0.0,
                    penstock::returns_state);
}

void buffer(penstock::Stream<int> source) { source.buffer(1000).sink(write_to_disk); }

void collect(penstock::Stream<int> source) {
  auto batches = source.collect();
  batches.sink(write_batch);
  source.emit(1);
  source.emit(2);
  batches.flush();  // emits [1, 2]
}

void combine_latest(penstock::Stream<double> prices, penstock::Stream<double> rates) {
  prices.combine_latest(rates).starmap([](double price, double rate) { return price * rate; }).sink(print);
}

void concat(penstock::Stream<std::vector<int>> batches) { batches.concat().sink(print); }

void search(const std::string& text);
void debounce(penstock::Stream<std::string> keystrokes) { keystrokes.debounce(300ms).sink(search); }

void delay(penstock::Stream<int> events) { events.delay(5s).sink(process); }

void filter(penstock::Stream<int> source) {
  source.filter([](int x) { return x % 2 == 0; }).sink(print);
}

std::vector<std::string> split_words(const std::string& line);
void print_word(const std::string& word);
void flatten(penstock::Stream<std::string> lines) { lines.map(split_words).flatten().sink(print_word); }

void frequencies(penstock::Stream<std::string> words) {
  words.frequencies().sink([](const auto& counts) { std::cout << counts.size() << " different words\n"; });
}

void keyed_process(const penstock::Stream<Order>& orders) {
  // Numbers the orders of each symbol, and begins again after a quiet hour.
  orders.keyed_process(&Order::symbol, 0, [](int& count, const Order&) { return ++count; }, {.expire_after = 1h});
}

void key_states(const penstock::Stream<Order>& orders) {
  const auto counts = orders.keyed_accumulate(
      &Order::symbol, [](int count, const Order&) { return count + 1; }, 0);
  const auto by_symbol = penstock::states_of<std::string, int>(counts);
  std::cout << by_symbol.get("ACME").value_or(0) << '\n';
}

void show_count(const std::pair<std::string, int>& count);
void keyed_accumulate(penstock::Stream<Order> orders) {
  // Emits the number of orders for each symbol.
  orders
      .keyed_accumulate(
          &Order::symbol, [](int count, const Order&) { return count + 1; }, 0)
      .sink(show_count);
}

void draw(const Position& position);
void latest(penstock::Stream<Position> positions) { positions.latest().sink(draw); }

void map(penstock::Stream<int> source) {
  source.map([](int x) { return x + 1; }).sink(print);
}

asio::awaitable<Page> fetch(const std::string& url);
void store_page(const Page& page);
void map_async(penstock::Stream<std::string> urls) { urls.map_async(fetch, 10).sink(store_page); }

void partition(penstock::Stream<int> readings, penstock::Stream<Order> orders) {
  readings.partition(100, {.timeout = 1s}).sink(write_batch);
  orders.partition(10, &Order::symbol).sink(write_orders);
}

void partition_unique(penstock::Stream<Order> orders) {
  orders.partition_unique(10, &Order::symbol, penstock::Keep::kLast).sink(write_orders);
}

void pluck(penstock::Stream<Order> orders, penstock::Stream<std::vector<double>> rows) {
  orders.pluck(&Order::price).sink(print);
  rows.pluck(0).sink(print);  // the first item of each std::vector<double>
}

void rate_limit(penstock::Stream<int> requests) {
  requests.rate_limit(100ms).sink(send);  // at most 10 per second
}

void remove(penstock::Stream<int> source) {
  source.remove([](int x) { return x % 2 == 0; }).sink(print);
}

void scan(penstock::Stream<double> prices) {
  prices.scan([](double sum, double price) { return sum + price; }, 0.0).sink(print);
}

void sink(penstock::Stream<int> source) {
  source.sink([](int x) { std::cout << x << '\n'; });
}

void sink_to_textfile(penstock::Stream<std::string> lines) { lines.sink_to_textfile("out.txt", {.truncate = true}); }

void sink_to_vector(penstock::Stream<int> source) {
  const auto all = source.map(f).sink_to_vector();
  source.emit(1);
  all.values();  // a copy of the elements so far
}

void parse_row(const std::string& line);
void take_until(penstock::Stream<std::string> lines) {
  lines.take_until([](const std::string& line) { return line == "END"; }).sink(parse_row);
}

void slice(penstock::Stream<std::string> lines) {
  lines.slice(1).sink(parse_row);  // skips the header line
}

void draw_curve(const std::vector<double>& prices);
void sliding_window(penstock::Stream<double> prices) { prices.sliding_window(3).sink(draw_curve); }

void starmap(penstock::Stream<double> prices, penstock::Stream<int> amounts) {
  prices.zip(amounts).starmap([](double price, int amount) { return price * amount; }).sink(print);
}

void send_mail(const std::string& alarm);
void throttle(penstock::Stream<std::string> alarms) { alarms.throttle(1min).sink(send_mail); }

void timed_window(penstock::Stream<int> readings) {
  readings.timed_window(10s, {.emit_empty = false}).sink(write_batch);
}

void timed_window_unique(penstock::Stream<Order> orders) {
  orders.timed_window_unique(1s, &Order::symbol, penstock::Keep::kLast).sink(write_orders);
}

void union_with(penstock::Stream<Order> buys, penstock::Stream<Order> sells) { buys.union_with(sells).sink(log_order); }

void unique(penstock::Stream<Order> orders) { orders.unique(&Order::symbol, {.maxsize = 10'000}).sink(log_order); }

void window(penstock::Stream<Order> orders) {
  orders.window(1min).by(&Order::symbol).mean(&Order::price);  // a stream of std::pair<std::string, double>
}

void send_order(const std::tuple<double, int>& order);
void zip(penstock::Stream<double> prices, penstock::Stream<int> amounts) { prices.zip(amounts).sink(send_order); }

double convert(const Order& order, double rate);
void zip_latest(penstock::Stream<Order> orders, penstock::Stream<double> rates) {
  orders.zip_latest(rates).starmap(convert).sink(print);
}

struct Rate {
  std::string symbol;
  double euros;
};
double in_euros(const Order& order, const std::optional<Rate>& rate);
void look_up(const penstock::Stream<Order>& orders, const penstock::Stream<Rate>& rates) {
  orders.look_up(rates).by(&Order::symbol, &Rate::symbol).starmap(in_euros).sink(print);
}

}  // namespace examples::nodes
