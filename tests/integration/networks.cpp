// The programs of networks_test.py: networks PROGRAM [BYTES [COUNT]]. Tasks append what they do to the file "notes" in the
// folder $NOTES, and wait for other files there. Values never travel through shared memory.
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iostream>
#include <map>
#include <penstock/penstock.hpp>
#include <string>
#include <thread>
#include <vector>

namespace {

using penstock::Client;
using penstock::Future;

std::string path_of(const std::string& name) {
  return std::getenv("NOTES") + ("/" + name);  // NOLINT(concurrency-mt-unsafe): nothing changes the environment
}
void note(const std::string& text) { std::ofstream(path_of("notes"), std::ios::app) << text + "\n"; }

// Returns false if the task is asked to stop first.
bool await(const std::string& file, bool may_stop = false) {
  for (; !std::filesystem::exists(path_of(file)); std::this_thread::sleep_for(std::chrono::milliseconds(10))) {
    if (may_stop && penstock::this_task::stop_token().stop_requested()) return false;
  }
  return true;
}

int hold(const std::string& name) {
  note("begin " + name);
  note((await(name, true) ? "end " : "stop ") + name);
  return 1;
}

std::string pattern(std::size_t size) {
  std::string bytes(size, ' ');
  for (std::size_t i = 0; i < size; ++i) bytes[i] = static_cast<char>(i * 7 + i / 1000);
  return bytes;
}
std::string load(std::size_t size) {
  note("load");
  return pattern(size);
}
bool is_pattern(const std::string& bytes) { return bytes == pattern(bytes.size()); }
std::size_t size_of(const std::string& bytes) { return bytes.size(); }
std::string reversed(const std::string& bytes) { return {bytes.rbegin(), bytes.rend()}; }

// Returns whether each element has come back once and in order.
bool run_stream(std::size_t size, std::size_t count, bool sends_back) {
  std::size_t right = 0;
  const penstock::Stream<std::string> elements;
  const auto element = [size](std::size_t index) { return std::to_string(index) + std::string(size, 'x'); };
  if (sends_back) {
    elements.scatter().map(reversed).gather().sink(
        [&](const std::string& bytes) { right += bytes == reversed(element(right)) ? 1 : 0; });
  } else {
    elements.scatter().map(size_of).gather().sink([&](std::size_t bytes) { right += bytes > size ? 1 : 0; });
  }
  for (std::size_t i = 0; i < count; ++i) elements.emit(element(i));
  elements.drain();
  return right == count;
}

std::string next_generation(const std::vector<std::string>& inputs, const std::string& constant) {
  std::string value = inputs.front();
  for (const std::string& input : inputs) {
    if (input != value) throw penstock::Error("the inputs differ");
  }
  value[0] = static_cast<char>(value[0] + constant[0]);
  return value;
}

// Each task needs all eight results of the step before it. In the middle, a task is held.
bool run_graph(const Client& client, std::size_t size, std::size_t steps, bool waits_for_each_step) {
  const Future<std::string> constant = client.scatter(std::string(size, '\1'));
  std::vector<Future<std::string>> row{client.submit(pattern, size)};
  for (std::size_t step = 0; step < steps; ++step) {
    if (step == steps / 2)
      row[0] = row[0].then([](const std::string& value) { return hold("task") == 1 ? value : ""; });
    std::vector<Future<std::string>> next(8);
    for (auto& future : next) future = client.submit(next_generation, row, constant);
    row = std::move(next);
    if (waits_for_each_step) penstock::wait(row);
  }
  const auto last = row[0].then([](const std::string& value) {
    note("last");
    return static_cast<std::size_t>(value[0]);
  });
  client.published();  // Its answer shows that the scheduler has got the tasks.
  note("submitted");
  return last.get() == steps;
}

bool run(const std::string& program, std::size_t size, std::size_t count) {
  const Client client = Client::connect("", {.shared_memory = false, .upload = program == "upload"});
  if (program != "upload") client.wait_for_workers(1);
  note("connected");
  const std::map<std::string, std::function<bool()>> programs{
      {"argument", [&] { return client.submit(is_pattern, pattern(size)).get(); }},
      {"upload", [&] { return client.submit(is_pattern, pattern(size)).get(); }},
      {"result", [&] { return client.submit(load, size).get() == pattern(size); }},
      {"between",
       [&] {
         return client.with({.worker = "b"}).submit(is_pattern, client.with({.worker = "a"}).submit(load, size)).get();
       }},
      {"stream", [&] { return run_stream(size, count, false); }},
      {"echo", [&] { return run_stream(size, count, true); }},
      {"graph", [&] { return run_graph(client, size, count, false); }},
      {"steps", [&] { return run_graph(client, size, count, true); }},
      {"hold",
       [&] {
         const Future<std::string> stored = client.submit(load, std::size_t{1} << 20U);
         stored.wait();
         return client.submit(hold, std::string("task")).get() == 1 && client.submit(is_pattern, stored).get() &&
                client.workers() > 0;
       }},
      {"cancel",
       [&] {
         const Future<int> held = client.submit(hold, std::string("task"));
         await("send");
         const Future<bool> large = client.submit(is_pattern, pattern(size));
         await("cancel");
         held.cancel();
         return large.get();
       }},
      {"leave", [&] {
         const Future<int> held = client.submit(hold, std::string("task"));
         await("send");
         const Future<bool> large = client.submit(is_pattern, pattern(count));
         await("leave");
         if (size > 0) std::exit(0);  // NOLINT(concurrency-mt-unsafe): that is the subject of the test
         return true;
       }}};
  return programs.at(program)();
}

}  // namespace

int main(int argc, char** argv) try {
  penstock::init();
  const std::vector<std::string> words(argv + 1, argv + argc);
  const auto number = [&](std::size_t index) { return index < words.size() ? std::stoul(words[index]) : 0; };
  return run(words.at(0), number(1), number(2)) ? 0 : 2;
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
