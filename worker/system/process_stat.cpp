#include "worker/system/process_stat.hpp"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <string>

#include "worker/system/control_groups.hpp"

namespace penstock::worker {
namespace {

std::chrono::microseconds cpu_used() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const auto micros = [](const timeval& time) {
    return std::chrono::seconds(time.tv_sec) + std::chrono::microseconds(time.tv_usec);
  };
  return micros(usage.ru_utime) + micros(usage.ru_stime);
}

std::optional<std::uint64_t> number_in(const std::string& path, const char* wanted) {
  std::ifstream status(path);
  for (std::string name; status >> name;) {
    if (std::uint64_t number = 0; name == wanted && status >> number) return number;
  }
  return std::nullopt;
}

// Returns 0 if there is no such process.
std::uint64_t status_number(pid_t pid, const char* wanted) {
  return number_in("/proc/" + std::to_string(pid) + "/status", wanted).value_or(0);
}

}  // namespace

std::uint64_t resident_bytes(pid_t pid) { return status_number(pid, "RssAnon:") << 10; }

bool is_traced(pid_t pid) { return status_number(pid, "TracerPid:") != 0; }

std::uint64_t machine_bytes() {
  const std::uint64_t machine =
      static_cast<std::uint64_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
  return std::min(machine, group_memory_limit().value_or(machine));
}

std::uint64_t available_bytes() {
  const std::optional<std::uint64_t> kibibytes = number_in("/proc/meminfo", "MemAvailable:");
  const std::uint64_t machine = kibibytes ? *kibibytes << 10 : machine_bytes();
  return std::min(machine, group_memory_room().value_or(machine));
}

std::uint64_t default_value_bytes(std::uint64_t memory_limit, unsigned workers) {
  return memory_limit > 0 ? memory_limit / 2 : machine_bytes() / 2 / std::max(workers, 1U);
}

UsageMeter& UsageMeter::of_process() {
  static auto* const meter = new UsageMeter(std::chrono::steady_clock::now());  // workers may outlive main()
  return *meter;
}

UsageMeter::UsageMeter(TimePoint now) : at_(now), used_(cpu_used()) {}

UsageMeter::Sample UsageMeter::sample(TimePoint now) {
  const detail::MutexLock lock(mutex_);
  if (last_ && now - at_ < kRecent) return *last_;
  const std::chrono::microseconds used = cpu_used();
  const std::chrono::duration<double> wall = now - at_;
  const std::chrono::duration<double> busy = used - used_;
  at_ = now;
  used_ = used;
  return last_.emplace(Sample{resident_bytes(getpid()), wall.count() > 0 ? busy / wall : 0});
}

}  // namespace penstock::worker
