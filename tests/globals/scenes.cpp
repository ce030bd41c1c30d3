// scenes NAME: the programs of scenes_test.py, in which global variables and surroundings meet other features.
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <clocale>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <map>
#include <mutex>
#include <numeric>
#include <penstock/penstock.hpp>
#include <penstock/worker.hpp>
#include <set>
#include <thread>

#include "package.hpp"
#include "set_up_scenes.hpp"

using penstock::Client;

// It has external linkage, so that the optimiser cannot split it into two variables.
struct Configuration {
  long size = 0;
  bool is_ready = false;
} configuration;

namespace {

long factor = 1;
long offset = 0;
std::vector<long> large;
std::vector<long> results;
std::map<int, long> prices;
long table[4];
std::mutex mutex;
std::ofstream report(std::getenv("REPORT") != nullptr ? std::getenv("REPORT") : "");

long scale(long x) { return x * factor; }
long shift(long x) { return x + offset; }
long first_of_large(long x) { return x + large.at(0); }
auto up_to(long count) { return std::views::iota(0L, count); }

struct Shape {
  virtual ~Shape() = default;
  virtual long area() const = 0;
};
struct Square : Shape {
  explicit Square(long length) : side(length) {}
  long area() const override { return side * side * factor; }
  long side;
  PENSTOCK_CLASS(Square, side);
};

template <class Range>
void print(const Range& values) {
  for (const auto& value : values) std::cout << value << ' ';
}

// Prints how many elements have not got the value of their emit().
void stream(const Client& client) {
  long wrong = 0;
  long next = 0;
  penstock::Stream<long> numbers;
  numbers.scatter(client).map(scale).map(shift).gather().sink([&](long x) {
    wrong += x != next * (next / 1000) + next / 7000;
    ++next;
  });
  for (const long x : up_to(30'000)) {
    factor = x / 1000;
    offset = x / 7000;
    numbers.emit(x);
  }
  numbers.drain();
  std::cout << next << ' ' << wrong;
}

void sweep_without_waits(const Client& client) {
  large.resize(100'000);
  std::vector<penstock::Future<long>> futures;
  for (const long x : up_to(100)) {
    large[0] = x;
    futures.push_back(client.submit(first_of_large, 0L));
  }
  const std::vector<long> values = client.gather(futures);
  std::cout << std::ranges::equal(values, up_to(100));
}

// Many quick tasks, after which a large variable changes. Without a wait between them, the last task may be refused.
void series(const Client& client, bool waits) {
  large.resize(1'000'000);
  std::vector<penstock::Future<long>> futures;
  while (futures.size() < 2000) futures.push_back(client.submit(first_of_large, 0L));
  if (waits) futures.back().wait();
  large[0] = 5;
  std::cout << client.submit(first_of_large, 0L).get();
}

long with_scratch(long x) {
  static std::vector<long> parts;
  static long current;
  parts.assign(static_cast<std::size_t>(x) + 1, x);
  current = x;
  const long scaled = Client::current().submit(scale, x).get();
  return scaled + current + std::reduce(parts.begin(), parts.end());
}

void surroundings(const Client& client) {
  const auto describe = [] {
    const std::time_t epoch = 0;
    std::tm parts{};
    return std::filesystem::current_path().filename().string() + ' ' +
           std::to_string(localtime_r(&epoch, &parts)->tm_hour) + ' ' + std::setlocale(LC_CTYPE, nullptr);
  };
  std::vector<penstock::Future<std::string>> futures;
  for (const std::string folder : {"one", "two"}) {
    std::filesystem::create_directory(folder);
    std::filesystem::current_path(folder);
    setenv("TZ", folder == "one" ? "Asia/Tokyo" : "ABC-3", 1);
    std::locale::global(std::locale(folder == "one" ? "C.UTF-8" : "C"));
    futures.push_back(client.submit(describe));
  }
  print(client.gather(futures));
}

// Quick elements share a task, so the change falls into the middle of one.
template <class Function, class Change>
void change_between_elements(const Client& client, Function function, const Change& change) {
  constexpr long kEach = 2001;
  long wrong = 0;
  penstock::Stream<long> rounds;
  rounds.scatter(client).map(function).gather().sink([&wrong](bool is_right) { wrong += is_right ? 0 : 1; });
  for (long round = 0; round < 10; ++round) {
    change(round);
    for (long i = 0; i < kEach; ++i) rounds.emit(round);
  }
  rounds.drain();
  std::cout << wrong << ' ';
}

void surroundings_of_elements(const Client& client) {
  const auto enter_folder = [top = std::filesystem::current_path()](long round) {
    const std::string name = std::to_string(round);
    std::filesystem::create_directories(top / name / name);
    std::filesystem::current_path(top / name);
  };
  change_between_elements(
      client, [](long round) { return chmod(std::to_string(round).c_str(), S_IRWXU) == 0; }, enter_folder);
  change_between_elements(
      client, [](long round) { return package_finds(std::to_string(round).c_str()); }, enter_folder);
  change_between_elements(
      client, [](long round) { return fortran_finds(std::to_string(round).c_str()); }, enter_folder);
  change_between_elements(
      client,
      [](long round) {
        return member_finds(std::array{static_cast<char>('0' + round), '\0'}.data());
      },
      enter_folder);
  change_between_elements(
      client, [](long round) { return (MB_CUR_MAX > 1) == (round % 2 == 0); },
      [](long round) { std::setlocale(LC_ALL, round % 2 == 0 ? "C.UTF-8" : "C"); });
}

void missing_folder(const Client& client) {
  std::filesystem::create_directory("gone");
  std::filesystem::current_path("gone");
  const auto read = [](const std::string& path, long) { return std::filesystem::file_size(path); };
  // The task waits until its folder is gone.
  const auto remove = [](const std::string& folder) { return static_cast<long>(std::filesystem::remove(folder)); };
  const std::string folder = std::filesystem::current_path();
  std::filesystem::current_path("..");
  const auto removed = client.submit(remove, client.submit(
                                                 [](const std::string& path) {
                                                   while (!std::filesystem::exists("go")) std::this_thread::yield();
                                                   return path;
                                                 },
                                                 folder));
  std::filesystem::current_path("gone");
  const auto size = client.submit(read, std::string("go"), removed);
  std::ofstream("../go") << "x";
  std::cout << size.get();
}

// Runs a worker within this program, until the standard input ends.
void serve(const std::string& address, const std::string& token, const std::string& name) {
  if (name == "prepared") prices[1] = 42;
  penstock::Worker worker({.scheduler = address, .name = name, .token = token});
  worker.start();
  std::cin.get();
}

// Starts a process with an embedded worker. It ends when the result is destroyed.
auto embed(const Client& client, const std::string& name) {
  const std::string command = "'" + std::filesystem::read_symlink("/proc/self/exe").string() + "' serve " +
                              client.address() + " '" + client.token() + "' " + name;
  std::unique_ptr<FILE, int (*)(FILE*)> process(popen(command.c_str(), "w"), pclose);
  while (std::ranges::count(client.list_workers(), name, &penstock::WorkerInfo::name) == 0) usleep(1000);
  return process;
}

void print_price_of(const Client& client, const std::string& worker) {
  try {
    std::cout << client.with({.worker = worker}).submit([] { return prices[1]; }).get() << '\n';
  } catch (const penstock::TaskError& error) {
    std::cout << error.what() << '\n';
  }
}

void embedded_workers(const Client& client) {
  prices[1] = 42;
  for (const std::string name : {"prepared", "unprepared", "without_init"}) {
    const auto process = embed(client, name);
    print_price_of(client, name);
  }
}

void changes_with_an_embedded_worker(const Client& client) {
  const auto process = embed(client, "unprepared");
  print_price_of(client, "unprepared");  // This inserts an entry into the worker's map.
  for (const int price : {42, 43}) {
    prices[1] = price;
    print_price_of(client, "unprepared");
    for (const auto& [worker, done] : client.run_on_all([](const decltype(prices)& sent) { prices = sent; }, prices))
      done.get();
    print_price_of(client, "unprepared");
  }
  prices.clear();
  print_price_of(client, "unprepared");
}

void number_for_an_embedded_worker(const Client& client) {
  const auto process = embed(client, "unprepared");
  const auto assign = [](long sent) { offset = sent; };
  for (const auto& [worker, done] : client.run_on_all(assign, offset = 2)) done.get();
  const auto read = [&] { return client.with({.worker = "unprepared"}).submit([] { return offset; }).get(); };
  std::cout << read() << ' ';
  for (const auto& [worker, done] : client.run_on(client.list_workers(), assign, offset = 3)) done.get();
  std::cout << read() << ' ';
  offset = 4;
  read();
}

// Prints "done" or the error for the call on the worker "unprepared".
template <class Function, class... Arguments>
void print_call_on_all(const Client& client, Function function, const Arguments&... arguments) {
  for (const auto& [worker, done] : client.run_on_all(function, arguments...)) {
    std::string outcome = "done";
    try {
      done.get();
    } catch (const penstock::TaskError& error) {
      outcome = error.what();
    }
    if (worker == "unprepared") std::cout << outcome << '\n';
  }
}

void map_that_an_embedded_worker_lacks(const Client& client) {
  const auto process = embed(client, "unprepared");
  prices[1] = 42;
  print_call_on_all(client, [] { offset = static_cast<long>(prices.count(1)); });
  print_price_of(client, "unprepared");
}

void struct_for_an_embedded_worker(const Client& client) {
  const auto process = embed(client, "unprepared");
  configuration.size = 100;
  print_call_on_all(client, [] { configuration.is_ready = true; });
  print_call_on_all(client, [] { configuration.is_ready = std::time(nullptr) > 0; });
  for (const long size : {1, 2}) {
    configuration.size = size;
    print_call_on_all(
        client, [](long sent) { configuration.size = sent, configuration.is_ready = false; }, size);
    std::cout << client.with({.worker = "unprepared"}).submit([] { return configuration.size; }).get() << '\n';
  }
}

void run(const std::string& name) {
  penstock::LocalOptions options{.workers = name == "scratch" ? 1 : 2, .dashboard = false};
  if (name == "shared_process")
    options = {.workers = 1, .threads = 4, .dashboard = false, .client = {.threads_per_process = 0}};
  report << "heading" << std::endl;
  const auto client = Client::from_environment(options);
  factor = 3;
  if (name == "stream" || name == "shared_process") stream(client);
  if (name == "sweep_without_waits") sweep_without_waits(client);
  if (name.starts_with("series")) series(client, name == "series_and_wait");
  if (name == "scratch") print(client.gather(client.map(with_scratch, up_to(5))));
  run_scene_with_set_ups(client, name);
  if (name == "held_mutex") {
    const std::lock_guard held(mutex);
    std::cout << client
                     .submit([] {
                       const std::lock_guard lock(mutex);
                       return factor;
                     })
                     .get();
  }
  if (name == "result_in_an_array") {
    client.gather(client.map([](long x) { usleep(1), table[x] = x + 1; }, up_to(4)));
    print(table);
  }
  if (name == "surroundings") surroundings(client);
  if (name == "surroundings_of_elements") surroundings_of_elements(client);
  if (name == "embedded_workers") embedded_workers(client);
  if (name == "changes_with_an_embedded_worker") changes_with_an_embedded_worker(client);
  if (name == "number_for_an_embedded_worker") number_for_an_embedded_worker(client);
  if (name == "map_that_an_embedded_worker_lacks") map_that_an_embedded_worker_lacks(client);
  if (name == "struct_for_an_embedded_worker") struct_for_an_embedded_worker(client);
  if (name == "missing_folder") missing_folder(client);
  if (name == "reduction") {
    for (factor = 1; factor <= 3; ++factor)
      std::cout << client.transform_reduce(up_to(100), 0L, std::plus<>(), scale) << ' ';
  }
  if (name == "code_in_arguments") {
    offset = 7;
    const auto call = [](long (*function)(long)) { return function(1); };
    const auto area = [](const std::shared_ptr<Shape>& shape) { return shape->area(); };
    print(client.gather(client.map(call, std::vector{&scale, &shift})));
    std::cout << client.submit(area, std::shared_ptr<Shape>(std::make_shared<Square>(2))).get();
  }
  if (name == "state") {
    penstock::Stream<long> numbers;
    numbers.scatter(client).accumulate([](long sum, long x) { return sum + scale(x); }, 0L).gather().sink([](long sum) {
      std::cout << sum << ' ';
    });
    for (factor = 1; factor <= 3; ++factor) numbers.emit(10), numbers.drain();
  }
  if (name == "result_in_a_global") {
    results.resize(4);
    client.gather(client.map([](long x) { results[static_cast<std::size_t>(x)] = x + 1; }, up_to(4)));
    print(results);
  }
  if (name == "run_on_all") {
    const auto fill = [] { prices[1] += 42; };
    fill();
    for (const auto& [worker, done] : client.run_on_all(fill)) done.get();
    std::cout << client.submit([] { return prices.at(1); }).get();
  }
  if (name == "rand") {
    std::set<std::pair<int, long>> draws;
    for (const auto& [worker, draw] : client.run_on_all([] { return std::pair(std::rand(), lrand48()); }))
      draws.insert(draw.get());
    std::cout << draws.size();
  }
}

}  // namespace

int main(int argc, char** argv) try {
  if (std::string_view(argv[argc - 1]) != "without_init") penstock::init();
  if (std::string_view(argv[1]) == "serve") {
    serve(argv[2], argv[3], argv[4]);
  } else {
    run(argv[1]);
  }
} catch (const penstock::Error& error) {
  std::cout << error.what();
  return 3;
}
