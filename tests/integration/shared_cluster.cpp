// The programs of shared_cluster_test.py: shared_cluster PROGRAM. Tasks append what they do to the file "notes" in the folder
// $NOTES, and wait for other files there.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cwchar>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iostream>
#include <map>
#include <penstock/penstock.hpp>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace {

using penstock::Client;
using penstock::Future;
namespace this_task = penstock::this_task;

constexpr std::size_t kMebibyte = std::size_t{1} << 20;

std::string variable(const char* name) {
  const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): nothing changes the environment
  return value != nullptr ? value : "unset";
}
void pause_for(int milliseconds) { std::this_thread::sleep_for(std::chrono::milliseconds(milliseconds)); }
void note(const std::string& text) { std::ofstream(variable("NOTES") + "/notes", std::ios::app) << text + "\n"; }
void make_file(const std::string& name) { const std::ofstream file(variable("NOTES") + "/" + name); }
bool has_file(const std::string& name) { return std::filesystem::exists(variable("NOTES") + "/" + name); }
void await(const std::string& file) {
  while (!has_file(file)) pause_for(10);
}

// Runs until a file with this name exists. Like most functions, it never looks at its stop token.
int hold(const std::string& name) {
  note("begin " + name);
  await(name);
  note("end " + name);
  return 1;
}

int read_data(int x) {
  if (this_task::worker() == "broken") throw std::runtime_error("the data is not mounted");
  pause_for(5);
  return x;
}

struct Model {
  Model() { read_data(0); }
};
int predict(int x, const Model& /*model*/) { return read_data(x); }

struct HangingModel {
  HangingModel() { hold("forever"); }
};

// Each task submits the next one, and does not wait for it.
int crawl(int depth) {
  note("crawl");
  pause_for(20);
  Client::current().submit(crawl, depth + 1);
  return depth;
}

// Does not return before the worker's supervisor has looked at its memory.
int use_memory(int mebibytes) {
  const std::string memory(mebibytes * kMebibyte, 1);
  pause_for(1500);
  return memory.back();
}

// A load with a name notes that it has begun, and waits for a file with that name.
std::string load(const std::string& name) {
  note("load");
  if (!name.empty()) {
    make_file(name + " begun");
    await(name);
  }
  return std::string(kMebibyte, 1);  // NOLINT(modernize-return-braced-init-list): braces would list characters
}
std::string merge(const std::string& left, const std::string& right) {
  note("merge");
  return left.front() == 1 ? right : left;
}

std::string devices(const std::string& name) {
  hold(name);
  const this_task::Unit unit = this_task::units("gpu").at(0);
  return unit.name + " is number " + std::to_string(unit.index) + " of " + variable("CUDA_VISIBLE_DEVICES");
}

int talk(const std::string& name) {
  std::cout << name << " by cout\n";
  hold(name);
  std::printf("%s by printf\n", name.c_str());
  std::cerr << name << " by cerr\n";
  return std::system(
      "echo a secret of a child");  // NOLINT(concurrency-mt-unsafe,cert-env33-c,bugprone-command-processor): as users do
}
int flood(int lines) {
  for (int line = 0; line < lines; ++line) std::cout << "flood " + std::string(100, 'x') + "\n";
  return 1;
}
int print_unusually() {
  std::wprintf(L"wide %d\n", 7);
  std::FILE* const file = std::freopen((variable("NOTES") + "/reopened").c_str(), "w", stderr);
  if (file == nullptr) return -1;
  std::fprintf(file, "descriptor %d\n", fileno(stderr));
  return std::fflush(file) + std::fflush(stdout);
}
int give_up(const std::string& how) {
  std::cout << "last words before " << how << '\n';
  std::cout << "an unfinished line" << std::flush;
  if (how == "abort") std::abort();
  if (how == "timeout") pause_for(1000);
  throw std::runtime_error("no");
}

void print_failures(const std::vector<Future<int>>& futures) {
  penstock::wait(futures);
  std::cout << std::ranges::count(futures, penstock::FutureStatus::kFailed, &Future<int>::status) << " failed\n";
}

void sum_stream(const Client& client,
                const std::function<penstock::Stream<int>(penstock::DistributedStream<int>)>& work) {
  int sum = 0;
  const penstock::Stream<int> source;
  work(source.scatter(client)).sink([&](int x) { sum += x; });
  for (int i = 1; i <= 200; ++i) source.emit(i);
  source.drain();
  std::cout << sum << '\n';
}

// Emits elements until the test ends the program. The errors of elements are skipped.
void keep_streaming(const Client& client, const std::string& kind) {
  const penstock::Stream<int> source;
  const auto remote = source.scatter(client);
  const auto skip = penstock::ErrorPolicy::skip();
  if (kind == "filter") {
    remote.filter([](int x) { return x % 2 == 0; }).map(read_data).gather().on_error(skip).sink([](int) {});
  } else {
    const auto last =
        remote.keyed_accumulate([](int x) { return x % 50; }, [](int /*last*/, int x) { return read_data(x); }, 0);
    last.gather().on_error(skip).sink([](const auto& /*pair*/) {});
  }
  for (int i = 0; i < 1'000'000; ++i) {
    source.emit(i);
    pause_for(1);
  }
}

// Workers do not wait for a program that a busy machine delays. So every fourth load waits until the program has caught up.
// These loads may begin in any order, because a worker returns its queue after slow tasks while later ones are in flight.
void reduce_tree(const Client& client) {
  std::vector<std::string> names(128);
  for (std::size_t i = 0; i < names.size(); i += 4) names[i] = "load " + std::to_string(i);
  std::vector<Future<std::string>> level = client.with({.batch = 1}).map(load, names);
  while (level.size() > 1) {
    std::vector<Future<std::string>> next;
    for (std::size_t i = 0; i < level.size(); i += 2) next.push_back(client.submit(merge, level[i], level[i + 1]));
    level = std::move(next);
  }
  std::erase(names, "");
  while (!names.empty()) {
    const auto begun = std::ranges::find_if(names, [](const std::string& name) { return has_file(name + " begun"); });
    if (begun == names.end()) {
      pause_for(10);
      continue;
    }
    client.list_workers();  // the results so far have arrived
    client.list_workers();  // the scheduler has the tasks that use them
    make_file(*begun);
    names.erase(begun);
  }
  std::cout << level.front().get().size() << '\n';
}

void run(const std::string& program, const std::string& name) {
  const Client client = Client::connect("", {.max_bytes = 16 * kMebibyte, .show_output = name != "quiet"});
  const Client gpu = client.with({.grace = std::chrono::minutes(1), .resources = "gpu=1"});
  const std::map<std::string, std::function<void()>> programs = {
      {"retries", [&] { print_failures(client.with({.retries = 1}).map(read_data, std::vector<int>(200))); }},
      {"stream",
       [&] { sum_stream(client.with({.retries = 1}), [](const auto& in) { return in.map(read_data).gather(); }); }},
      {"model",
       [&] {
         sum_stream(client, [](const auto& in) { return in.map(predict, penstock::per_worker<Model>()).gather(); });
       }},
      {"keep_streaming", [&] { keep_streaming(client, name); }},
      {"hanging_model",
       [&] { client.submit([](const HangingModel&) { return 1; }, penstock::per_worker<HangingModel>()).get(); }},
      {"crawl",
       [&] {
         client.submit(crawl, 0).get();
         await("never");
       }},
      {"memory",
       [&] {
         print_failures(client.map(use_memory, std::vector{1, 150, 150, 400}));
       }},
      {"hold", [&] { client.submit(hold, name).get(); }},
      {"forget", [&] { client.map(hold, std::vector<std::string>(3, name)); }},
      {"local_memory",
       [] {
         const Client local = Client::local({.workers = 1, .dashboard = false, .memory_limit = 220 * kMebibyte});
         print_failures(local.map(use_memory, std::vector{1, 400}));
       }},
      {"cancel",
       [&] {
         const auto first = gpu.submit(hold, "first");
         await("cancel");
         first.cancel();
         gpu.submit(hold, "second").get();
       }},
      {"tree", [&] { reduce_tree(client); }},
      {"unread", [&] { penstock::wait(client.map(load, std::vector<std::string>(40))); }},
      {"many_results",
       [&] {
         std::vector<std::string> names(200);
         names.front() = "first";
         const auto futures = client.with({.batch = 1}).map(load, names);
         client.list_workers();  // the scheduler has all tasks
         note("submitted");
         penstock::wait(futures);
       }},
      {"devices", [&] { std::cout << gpu.submit(devices, name).get() << '\n'; }},
      {"talk", [&] { client.submit(talk, name).get(); }},
      {"unsynchronise", [&] { client.submit([] { return std::ios::sync_with_stdio(false); }).get(); }},
      {"unusual", [&] { client.submit(print_unusually).get(); }},
      {"flood",
       [&] {
         client.submit(flood, 20'000).get();
         await("flooded");
       }},
      {"give_up", [&] {
         client.with({.timeout = std::chrono::milliseconds(name == "timeout" ? 500 : 60'000)})
             .submit(give_up, name)
             .get();
       }}};
  programs.at(program)();
}

}  // namespace

int main(int argc, char** argv) try {
  penstock::init();
  run(argc > 1 ? argv[1] : "", argc > 2 ? argv[2] : "");
} catch (const std::exception& error) {
  std::cout << error.what() << '\n';
  return 1;
}
