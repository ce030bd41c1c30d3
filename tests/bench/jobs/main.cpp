// jobs_bench JOB local|workers [persist]: runs a job of jobs.hpp, and prints its seconds and its peak KiB as JSON.
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <future>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "jobs.hpp"
#include "peak_memory.hpp"
#include "penstock/penstock.hpp"

#include "penstock/detail/fork.hpp"

namespace {

using namespace std::chrono_literals;

template <class Setup>
int run_job(const std::string& name, const Setup& setup) {
  using namespace jobs;
  const std::map<std::string, int (*)(const Setup&)> all{{"stations", stations}, {"ads", ads},     {"words", words},
                                                         {"pricing", pricing},   {"trips", trips}, {"scores", scores},
                                                         {"join", join}};
  if (all.contains(name)) return all.at(name)(setup);
  std::fprintf(stderr, "there is no job '%s'\n", name.c_str());
  return 2;
}

rusage usage_of(int who) {
  rusage usage{};
  getrusage(who, &usage);
  return usage;
}

double cpu_seconds(int who) {
  const rusage usage = usage_of(who);
  return static_cast<double>(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
         static_cast<double>(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
}

using ThreadSeconds = std::map<std::string, double>;

void note_threads(ThreadSeconds& seconds) {
  for (const auto& thread : std::filesystem::directory_iterator("/proc/self/task")) {
    if (double nanos = 0; std::ifstream(thread.path() / "schedstat") >> nanos)
      seconds[thread.path().filename()] = nanos / 1e9;
  }
}

int measure(const std::string& name, bool has_workers, bool persists) {
  penstock::Client client;
  if (has_workers) client = penstock::Client::local({.workers = 2, .threads = 1, .dashboard = false});
  ThreadSeconds before;
  ThreadSeconds after;
  note_threads(before);
  std::promise<void> finished;
  std::thread watch([&, end = finished.get_future()] {  // a thread may end before the job does
    while (has_workers && end.wait_for(50ms) == std::future_status::timeout) note_threads(after);
    after.erase(std::to_string(penstock::detail::kernel_thread_id()));
  });
  const double cpu_before = cpu_seconds(RUSAGE_SELF);
  const auto start = std::chrono::steady_clock::now();
  const int status =
      has_workers ? run_job(name, jobs::Setup<true>{persists}) : run_job(name, jobs::Setup<false>{persists});
  const std::chrono::duration<double> wall = std::chrono::steady_clock::now() - start;
  const double cpu = cpu_seconds(RUSAGE_SELF) - cpu_before;
  finished.set_value();
  watch.join();
  note_threads(after);
  double busiest = 0;
  for (const auto& [thread, seconds] : after) busiest = std::max(busiest, seconds - before[thread]);
  std::printf(R"({"wall": %f, "cpu": %f, "busiest": %f, "peak": %ld, )", wall.count(), cpu, busiest, own_peak_kib());
  if (has_workers) client.close();
  return status;
}

// The cluster may end on another thread, and getrusage() counts only the children that it has collected.
void wait_for_children() {
  for (siginfo_t child{}; waitid(P_ALL, 0, &child, WEXITED | WNOHANG | WNOWAIT) == 0;) {
#ifdef __SANITIZE_THREAD__
    // ThreadSanitizer may keep a child that names functions, so one collected child has to be enough.
    if (cpu_seconds(RUSAGE_CHILDREN) > 0) return;
#endif
    std::this_thread::sleep_for(1ms);
  }
}

}  // namespace

int main(int count, char** arguments) {
  penstock::init();
  const std::vector<std::string> words(arguments + 1, arguments + count);
  const bool persists = words.size() == 3 && words[2] == "persist";
  if ((words.size() != 2 && !persists) || (words[1] != "local" && words[1] != "workers")) {
    std::fputs("usage: jobs_bench JOB local|workers [persist]\n", stderr);
    return 2;
  }
  const int status = measure(words[0], words[1] == "workers", persists);
  if (words[1] == "workers") wait_for_children();
  std::printf("\"workers_cpu\": %f, \"worker_peak\": %ld}\n", cpu_seconds(RUSAGE_CHILDREN),
              usage_of(RUSAGE_CHILDREN).ru_maxrss);
  return status;
}
