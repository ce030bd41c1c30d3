// The examples in the comments of the runtime's headers, with the declarations that they need. This file is compiled
// but not run. docs_test.py checks that it contains every example.
#include <asio/ip/tcp.hpp>
#include <asio/strand.hpp>
#include <asio/thread_pool.hpp>
#include <cassert>
#include <chrono>
#include <filesystem>
#include <iostream>
#include <memory>
#include <penstock/codec.hpp>
#include <penstock/own_node.hpp>
#include <penstock/progress.hpp>
#include <penstock/runtime.hpp>
#include <string>
#include <utility>
#include <vector>

using namespace std::chrono_literals;

namespace examples {

struct Order {
  std::string symbol;
  double price;
};

int parse(const std::string& text);
int f(int x);
void g(int x);
void print(int x);
void store(int x);

void aggregates(penstock::Stream<std::string> words) {
  struct Longest {  // the longest word; of equally long ones, the newest
    std::string of(const std::string& word) const { return word; }
    std::string combine(const std::string& older, const std::string& newer) const {
      return newer.size() < older.size() ? older : newer;
    }
    std::string result(const std::string& longest) const { return longest; }
  };
  words.window(10).aggregate(Longest{});
}

namespace codec {
struct Reading {
  std::string sensor;
  double value;
  std::vector<float> samples;
};

void example(const Reading& reading) {
  std::string bytes;
  penstock::encode(reading, bytes);
  Reading copy;
  absl::Status status = penstock::decode(bytes, copy);
}

class Private {
 public:
  static auto penstock_fields(auto& t) { return std::tie(t.sensor_, t.value_); }

 private:
  std::string sensor_;
  double value_ = 0;
};

class Sphere {
  std::array<double, 3> centre_{};
  double radius_ = 1;
  PENSTOCK_CLASS(Sphere, centre_, radius_);
};

void example(const Private& value, std::string& bytes) { penstock::encode(value, bytes); }
}  // namespace codec

namespace failure {
using penstock::ErrorPolicy;
int fetch(const std::string& url);

void example(penstock::Stream<std::string> source, penstock::Stream<penstock::Failure> errors) {
  source.map(parse).on_error(ErrorPolicy::skip());
  source.map(parse).on_error(ErrorPolicy::dead_letter(errors));  // errors is a Stream<Failure>
  source.map(fetch).on_error(ErrorPolicy::retry(3, 100ms));
  source.map(fetch).on_error(ErrorPolicy::wait_out(ErrorPolicy::skip()));
}
}  // namespace failure

void show_in_status_bar(const std::string& text);

struct Result {};

void progress(const std::vector<std::string>& files, const penstock::Stream<Result>& results) {
  penstock::Progress progress(files.size(), "files");
  results.sink([&](const Result&) { progress.add(); });
}

void log() {
  penstock::set_log_handler([](penstock::LogLevel level, std::string_view text) {
    if (level >= penstock::LogLevel::kWarning) show_in_status_bar(std::string(text));
  });
}

void loop(penstock::Stream<int> source) {
  asio::io_context io;
  source.rate_limit(500ms, {.loop = io.get_executor()});  // the application's own loop
  penstock::LoopThread thread;
  source.rate_limit(500ms, {.loop = thread});  // a new thread for this loop
  asio::thread_pool pool(8);                   // one strand per stream
  source.rate_limit(500ms, {.loop = asio::make_strand(pool.get_executor())});
}

namespace own_node {
template <class T>
class EveryOther : public penstock::Operator<EveryOther<T>, T, T> {  // takes T, emits T
 public:
  explicit EveryOther(penstock::NodeContext context)
      : penstock::Operator<EveryOther, T, T>(std::move(context), "every_other") {}

  template <class U>
  void receive(U&& value, penstock::Delivery& delivery) {
    if (++count_ % 2 == 0) this->push_down(std::forward<U>(value), delivery);
  }

 private:
  int count_ = 0;
};

void example(penstock::Stream<int> numbers) {
  constexpr auto every_other = []<class T>(const penstock::Stream<T>& s) {
    return s.handle(s.template attach<EveryOther<T>>());
  };
  numbers.pipe(every_other).sink(print);
}
}  // namespace own_node

void interval_and_size(penstock::Stream<int> source) {
  source.rate_limit(50ms);
  source.rate_limit(std::chrono::duration<double>(0.05));
  source.partition(100, {.timeout = std::chrono::seconds::max()});  // unlimited
  source.partition(-2);  // throws Error: partition(): n must be at least 1, but is -2
}

namespace queue {
int f(const Order& order);

void example(const Order& order) {
  auto queue = std::make_shared<penstock::Queue<Order>>(1000);
  auto orders = penstock::from_queue(queue);
  orders.map(f).sink(g);
  orders.start();
  queue->push(order);  // from any thread; blocks while the queue holds 1000 orders
}
}  // namespace queue

namespace source {
int f(const std::string& text);

void example() {
  auto lines = penstock::from_textfile("orders.txt");
  lines.map(f).sink(g);
  lines.start();
}
}  // namespace source

int load(const std::filesystem::path& path);

void filenames() {
  auto files = penstock::filenames("/data/in/*.csv");
  files.map(load).sink(store);
  files.start();
}

asio::awaitable<void> connect(asio::ip::tcp::socket& socket, std::uint16_t port);
asio::awaitable<std::string> read_line(asio::ip::tcp::socket& socket);

void from_coroutine(std::uint16_t port) {
  auto lines =
      penstock::from_coroutine<std::string>([port](penstock::Emitter<std::string> out) -> asio::awaitable<void> {
        asio::ip::tcp::socket socket(out.executor());
        co_await connect(socket, port);
        for (;;) co_await out.emit(co_await read_line(socket));  // waits while the stream is busy
      });
}

void from_iterable() {
  auto numbers = penstock::from_iterable({1, 2, 3});
  numbers.map(f).sink(g);
  numbers.start();
}

double read_sensor();
void show(double temperature);

void from_periodic() {
  auto temperatures = penstock::from_periodic(read_sensor, 500ms);
  temperatures.sink(show);
  temperatures.start();
}

void from_process() {
  auto lines = penstock::from_process({"journalctl", "--follow", "--output=json"}, {.restart = true});
  lines.map(parse).sink(store);
  lines.start();
}

void from_textfile() {
  auto lines = penstock::from_textfile("orders.txt");
  lines.map(parse).sink(store);
  lines.start();
  lines.drain();  // waits for the end of the file
}

int run() {
  const auto orders = penstock::from_textfile("orders.txt", {.tail = true});
  orders.map(parse).sink(store);
  return penstock::run(orders);
}

std::vector<int> embed_all(const std::vector<std::string>& texts);

void map_batches(penstock::Stream<std::string> texts) {
  texts.map_batches(embed_all, {.size = 16, .timeout = 50ms}).sink(store);
}

void stream() {
  penstock::Stream<int> source;
  source.map([](int x) { return x + 1; }).sink([](int x) { std::cout << x << '\n'; });
  source.emit(1);  // prints 2 before it returns
}

void acknowledge(long offset);

void token(penstock::Stream<std::string> source, std::string message, long offset) {
  source.emit(message, penstock::Token([offset] { acknowledge(offset); }));
}

void virtual_loop() {
  penstock::VirtualLoop loop;
  penstock::Stream<int> source;
  auto out = source.rate_limit(500ms, {.loop = loop}).sink_to_vector();
  source.emit(1);  // virtual time passes while a blocking emit() waits
  source.emit(2);
  assert(loop.elapsed() == 500ms);
}

}  // namespace examples
