// Measures the client's heap and shared memory for a full in-flight limit. The first argument is the address of a scheduler.
#include <malloc.h>

#include <cstdio>
#include <fstream>
#include <penstock/penstock.hpp>

#include "bench.hpp"

namespace {

constexpr std::size_t kLimit = 16'384;
constexpr double kStall = 0.6;  // seconds

struct Element {
  double task_until = 0;  // times of bench::now(), which all processes of a machine share
  double sink_until = 0;
  std::string text;
};

void wait_until(double time) {
  if (time > 0 && time > bench::now()) bench::sleep_for(time - bench::now());
}

double heap() {
  const struct mallinfo2 info = mallinfo2();
  return static_cast<double>(info.uordblks + info.hblkhd);
}

// Includes segments that are only kept for later values.
double shared_memory() {
  std::ifstream status("/proc/self/status");
  for (std::string word; status >> word && word != "RssShmem:";) {
  }
  double kib = 0;
  status >> kib;
  return kib * 1024;
}

void measure(const penstock::Client& client, const char* name, std::size_t text_size, bool stall_workers) {
  const double before = heap();
  penstock::Stream<Element> source;
  source.scatter(client, {.max_in_flight = kLimit})
      .map([](Element element) {
        wait_until(element.task_until);
        return element;
      })
      .gather()
      .sink([](const Element& element) { wait_until(element.sink_until); });
  Element element{.text = std::string(text_size, 'a')};
  for (std::size_t i = 0; i < kLimit; ++i) source.emit(element);  // shows the client that the tasks are short
  source.drain();

  const double end = bench::now() + kStall;
  (stall_workers ? element.task_until : element.sink_until) = end;
  for (std::size_t i = 0; i < kLimit; ++i) source.emit(element);
  wait_until(end - kStall / 4);
  if (bench::now() > end) bench::fail("the machine is too slow to fill the in-flight limit in time");
  std::printf("%s bytes %g\n", name, (heap() - before + shared_memory()) / kLimit);
  source.drain();
}

}  // namespace

int main(int argc, char** argv) {
  penstock::init();
  if (argc < 2) bench::fail("pass the address of a scheduler");
  const auto client = penstock::Client::connect(argv[1]);
  client.wait_for_workers(bench::kWorkers);
  measure(client, "small-inputs", 0, true);
  measure(client, "small-results", 0, false);
  measure(client, "1KiB-inputs", 1024, true);
  measure(client, "1KiB-results", 1024, false);
}
