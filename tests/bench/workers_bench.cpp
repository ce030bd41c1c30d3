// Measures what many workers cost their scheduler. See workers.sh.
//
//   workers_bench HOST:PORT SCHEDULER_PID WORKERS
//
// All workers run in this process, each with one thread and its own TCP connection. Their tasks only sleep.
#include <fmt/core.h>
#include <time.h>
#include <unistd.h>

#include <chrono>
#include <deque>
#include <penstock/penstock.hpp>
#include <penstock/worker.hpp>
#include <thread>

#include "proto/descriptors.hpp"
#include "worker/system/process_stat.hpp"

namespace {

using Clock = std::chrono::steady_clock;

int sleep_ms(int ms) {
  std::this_thread::sleep_for(std::chrono::milliseconds(ms));
  return ms;
}

double cpu_seconds(pid_t process) {
  clockid_t clock{};
  timespec time{};
  clock_getcpuclockid(process, &clock);
  clock_gettime(clock, &time);
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) / 1e9;
}

// Prints a row of the table. With 0 ms, there are no tasks.
void measure(const penstock::Client& client, pid_t scheduler, int task_ms, std::size_t tasks) {
  const auto begin = Clock::now();
  const double cpu = cpu_seconds(scheduler);
  if (tasks == 0) sleep_ms(5000);
  client.gather(client.map(sleep_ms, std::vector<int>(tasks, task_ms)));
  const double seconds = std::chrono::duration<double>(Clock::now() - begin).count();
  fmt::print("| {} | {} | {:.0f} | {:.0f} % | {} MiB |\n", client.workers(),
             tasks == 0 ? "none" : fmt::format("{} ms", task_ms), static_cast<double>(tasks) / seconds,
             100 * (cpu_seconds(scheduler) - cpu) / seconds, penstock::worker::resident_bytes(scheduler) >> 20);
  std::fflush(stdout);
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) return 2;
  const pid_t scheduler = std::stoi(argv[2]);
  const std::size_t count = std::stoul(argv[3]);
  penstock::proto_descriptors::allow_many();
  const auto client = penstock::Client::connect(argv[1]);
  std::deque<penstock::Worker> workers;
  while (workers.size() < count) {
    workers.emplace_back(penstock::WorkerOptions{.scheduler = argv[1], .threads = 1, .max_value_bytes = 0}).start();
    // The scheduler drops connections if too many begin at once.
    if (workers.size() % 100 == 0) client.wait_for_workers(workers.size(), std::chrono::seconds(60));
  }
  client.wait_for_workers(count, std::chrono::seconds(60));
  fmt::print("| workers | tasks | tasks/s | scheduler's share of one CPU | its memory |\n|---:|---:|---:|---:|---:|\n");
  measure(client, scheduler, 0, 0);
  measure(client, scheduler, 1000, 10 * count);
  measure(client, scheduler, 100, 50 * count);
  measure(client, scheduler, 10, 100 * count);
  for (penstock::Worker& worker : workers) worker.leave();
}
