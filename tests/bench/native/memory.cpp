// Measures by how much the client's resident memory grows for a full in-flight limit. That includes shared memory, also
// that of workers which the client reads. The arguments are the address of a scheduler, and one case.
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

double status_bytes(const std::string& field) {
  std::ifstream status("/proc/self/status");
  for (std::string word; status >> word && word != field;) {
  }
  double kib = 0;
  status >> kib;
  return kib * 1024;
}

void measure(const penstock::Client& client, const bench::Case& wanted) {
  penstock::Stream<Element> source;
  source.scatter(client, {.max_in_flight = kLimit})
      .map([](Element element) {
        wait_until(element.task_until);
        return element;
      })
      .gather()
      .sink([](const Element& element) { wait_until(element.sink_until); });
  Element element{.text = std::string(static_cast<std::size_t>(wanted.get("bytes")), 'a')};
  for (int i = 0; i < 100; ++i) {  // shows the client that the tasks are short
    source.emit(element);
    source.drain();
  }
  const double before = status_bytes("VmRSS:");

  const double end = bench::now() + kStall;
  (wanted.get("inputs") != 0 ? element.task_until : element.sink_until) = end;
  for (std::size_t i = 0; i < kLimit; ++i) source.emit(element);
  if (bench::now() > end) bench::fail("the machine is too slow to fill the in-flight limit in time");
  wait_until(end - kStall / 4);
  wanted.report("bytes", (status_bytes("VmHWM:") - before) / kLimit);
  source.drain();
}

}  // namespace

int main(int argc, char** argv) {
  penstock::init();
  if (argc != 3) bench::fail("pass the address of a scheduler, and a case");
  const auto client = penstock::Client::connect(argv[1]);
  client.wait_for_workers(bench::kWorkers);
  measure(client, bench::Case(argv[2]));
}
