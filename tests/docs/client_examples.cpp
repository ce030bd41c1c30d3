// The examples in the comments of the client's headers. See header_examples.cpp.
#include <algorithm>
#include <asio/awaitable.hpp>
#include <chrono>
#include <cmath>
#include <cstdint>
#include <iostream>
#include <penstock/dashboard.hpp>
#include <penstock/penstock.hpp>
#include <penstock/worker.hpp>
#include <string>
#include <vector>

using namespace std::chrono_literals;

namespace examples {

int increment(int x) { return x + 1; }
int heavy(int x) { return x + 1; }
int heavier(int x) { return x + 1; }
void print(int x);

struct Model {
  bool done() const;
  void step();
  double result() const;
};

double simulate(Model model) {
  while (!model.done() && !penstock::this_task::stop_token().stop_requested()) model.step();
  return model.result();
}

void client() {
  auto client = penstock::Client::connect("10.0.0.5:8786");  // a running scheduler
  auto secure = penstock::Client::connect("client.json");    // the same with TLS
  auto local = penstock::Client::local();                    // starts a scheduler and workers
  auto future = client.submit(increment, 41);
  std::vector<int> all = client.gather(client.map(increment, std::vector{1, 2, 3}));
}

double transform_reduce(const penstock::Client& client) {
  const auto term = [](int i, double power) { return std::pow(i, power); };
  const double sum = client.transform_reduce(std::views::iota(1, 1000), 0.0, std::plus<>(), term, -2.0);
  return sum;
}

template <class T, class Combine, class F, class... Extra>
void same_as_transform_reduce(const std::vector<int>& range, T& initial, Combine combine, F function, Extra... extra) {
  for (const auto& value : range) initial = combine(std::move(initial), function(value, extra...));
}

struct Order {};
Order check(Order order);
void store(Order order);

void dashboard() {
  penstock::Stream<Order> orders;
  orders.map(check).named("check").sink(store).named("store");
  penstock::Dashboard dashboard(orders);
  std::cerr << "dashboard: " << dashboard.url() << '\n';
}

void worker() {
  penstock::Worker worker({.scheduler = "10.0.0.5:8786", .threads = 4});
  worker.start();
  worker.wait();  // until another thread stops the worker, or the scheduler refuses it
}

namespace nested {
struct Plan {};
struct Part {};
std::vector<Part> parts_of(const Plan& plan);
double simulate_part(const Part& part);
double total(const std::vector<double>& parts);

double simulate(const Plan& plan) {
  auto client = penstock::Client::current();
  return total(client.gather(client.map(simulate_part, parts_of(plan))));
}
}  // namespace nested

namespace broadcast {
struct Image {
  int pixels = 0;
};
struct Model {
  int label(const Image& image) const { return image.pixels; }
  int weights = 0;
};
Model load_model(const std::string& path);

void use(penstock::Client client, penstock::Stream<Image> images) {
  auto model = client.broadcast(load_model("model.bin"));
  images.scatter().map([](const Image& image, const Model& m) { return m.label(image); }, model).gather();
}
}  // namespace broadcast

void one_line_change(penstock::Stream<int> source) {
  source.map(heavy).sink(print);                     // runs in this process
  source.scatter().map(heavy).gather().sink(print);  // runs in worker processes; results arrive in order
}

void distributed_stream(penstock::Stream<int> source) {
  source.scatter().map(heavy).map(heavier).gather().sink(print);
  source.scatter({.max_in_flight = 100}).map(heavy).gather({.order = penstock::Order::kCompletion}).sink(print);

  penstock::DistributedStream<int> direct;
  direct.map(heavy).gather().sink(print);
  direct.emit(1);
}

struct Price {
  double value = 0;
};
struct A {};
struct B {};
Price parse(const std::string& text);
double fit(const std::vector<Price>& window);
int compare(const A&, const B&);

void windows_and_joins(penstock::Stream<std::string> prices, penstock::DistributedStream<A> a,
                       penstock::DistributedStream<B> b) {
  auto fits = prices.scatter().map(parse).sliding_window(20).map(fit);  // fit(const std::vector<Price>&)
  auto both = a.zip(b).starmap(compare);                                // compare(const A&, const B&)
}

namespace windows {
struct Order {
  std::string symbol;
  double price = 0;
};
Order parse(const std::string& text);
void print(const std::pair<std::string, double>& mean);

void example(penstock::Stream<std::string> orders) {
  orders.scatter().map(parse).window(1min).by(&Order::symbol).mean(&Order::price).gather().sink(print);
}
}  // namespace windows

void task(penstock::Stream<double> source, double factor) {
  source.scatter().map([factor](double x) { return factor * x; }).gather().sink(print);
}

std::string fetch(const std::string& url);

void task_options(penstock::Client client, std::string url, penstock::Stream<std::string> urls) {
  client.with({.retries = 3, .pause = 100ms}).submit(fetch, url);
  urls.scatter().map(fetch).with({.retries = 3, .pause = 100ms}).gather();
}

namespace named_task {
struct Trade {
  double value = 0;
  double size = 1;
};

double vwap(const Trade& trade) { return trade.value / trade.size; }
PENSTOCK_TASK(vwap)  // in libmarket.so, which workers get with --load

void print(double x);

void example(penstock::Client client, penstock::Stream<Trade> trades, Trade trade) {
  auto vwap = penstock::remote<double(Trade)>("vwap");  // in any program; needs neither definition nor library
  trades.scatter().map(vwap).gather().sink(print);
  client.submit(vwap, trade);
}
}  // namespace named_task

int parse_number(const std::string& text);

void task_error(penstock::Client client, std::string text) {
  try {
    client.submit(parse_number, text).get();
  } catch (const penstock::TaskRaised& error) {
    std::cerr << error.type() << ": " << error.text() << '\n';  // std::invalid_argument: no digits
  }
}

int add(int a, int b);
std::string print_number(int x, const std::string& format);

asio::awaitable<void> future(penstock::Client client) {
  auto future = client.submit(increment, 1);
  int two = future.get();                  // blocks; throws a TaskError if the task failed
  int also = co_await future.async_get();  // in a coroutine

  auto three = client.submit(add, future, 1);
  auto text = three.then(print_number, "%d");  // the same as client.submit(print_number, three, "%d")
}

namespace as_completed {
struct Page {
  std::vector<std::string> links;
};
double score(const std::string& document);
Page load(const std::string& address);
void print(double score);

void example(penstock::Client client, std::vector<std::string> documents, std::vector<std::string> addresses) {
  for (const auto& future : penstock::as_completed(client.map(score, documents))) print(future.get());

  auto pages = penstock::as_completed(client.map(load, addresses));
  for (const auto& page : pages) {
    for (const auto& link : page.get().links) pages.add(client.submit(load, link));
  }
}
}  // namespace as_completed

struct Image {
  int width = 0, height = 0;
  penstock::Array<std::uint8_t> pixels;
};

Image inverted(const Image& image) {
  auto pixels = penstock::Array<std::uint8_t>::make(image.pixels.size());
  std::ranges::transform(image.pixels, pixels.writable().begin(), [](std::uint8_t x) { return 255 - x; });
  return {image.width, image.height, pixels};
}

namespace per_worker {
struct Model {
  explicit Model(const std::string& path);
  int label(const Image& image);
};

void example(penstock::Stream<Image> images) {
  const auto label = [](const Image& image, Model& model) { return model.label(image); };
  images.scatter().map(label, penstock::per_worker<Model>("model.bin")).gather();
}
}  // namespace per_worker

}  // namespace examples

int main() {
  penstock::init();
  auto client = penstock::Client::local();
}
