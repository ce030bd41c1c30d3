#include "worker/system/control_groups.hpp"

#include <gtest/gtest.h>
#include <sched.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <thread>

namespace penstock::worker {
namespace {

// Creates a root folder with the files that the kernel would provide.
class ControlGroups : public ::testing::Test {
 protected:
  ControlGroups() : root_(std::filesystem::temp_directory_path() / ("control_groups_" + std::to_string(getpid()))) {}
  ~ControlGroups() override { std::filesystem::remove_all(root_); }

  void write(const std::string& path, const std::string& text) {
    std::filesystem::create_directories((root_.string() + path).substr(0, (root_.string() + path).rfind('/')));
    std::ofstream(root_.string() + path) << text << '\n';
  }
  std::optional<double> limit() const { return group_cpu_limit(root_.string()); }

  const std::filesystem::path root_;
};

TEST_F(ControlGroups, LimitTheCpusOfAContainer) {
  write("/proc/self/cgroup", "0::/");
  write("/proc/self/mountinfo", "30 23 0:26 / /sys/fs/cgroup ro,nosuid - cgroup2 cgroup rw");
  write("/sys/fs/cgroup/cpu.max", "150000 100000");
  EXPECT_EQ(limit(), 1.5);
}

TEST_F(ControlGroups, LimitTheCpusOfTheGroupsBelowThem) {
  write("/proc/self/cgroup", "0::/system.slice/app/task");
  write("/proc/self/mountinfo", "30 23 0:26 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw");
  write("/sys/fs/cgroup/system.slice/cpu.max", "200000 100000");
  write("/sys/fs/cgroup/system.slice/app/cpu.max", "max 100000");
  write("/sys/fs/cgroup/system.slice/app/task/cpu.max", "400000 100000");
  EXPECT_EQ(limit(), 2);
}

TEST_F(ControlGroups, OfVersion1LimitTheCpusToo) {
  write("/proc/self/cgroup", "5:memory:/docker/1f\n4:cpu,cpuacct:/docker/1f\n0::/docker/1f");
  write("/proc/self/mountinfo",
        "30 23 0:26 /docker/1f /sys/fs/cgroup/cpu,cpuacct ro,nosuid - cgroup cgroup rw,cpu,cpuacct\n"
        "31 23 0:27 /docker/1f /sys/fs/cgroup/cpuset ro - cgroup cgroup rw,cpuset");
  write("/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "50000");
  write("/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us", "100000");
  EXPECT_EQ(limit(), 0.5);
  write("/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "-1");
  EXPECT_EQ(limit(), std::nullopt);
}

TEST_F(ControlGroups, LimitTheMemory) {
  write("/proc/self/cgroup", "4:memory:/box\n0::/app/task");
  write("/proc/self/mountinfo",
        "30 23 0:26 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n"
        "31 23 0:27 / /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory");
  write("/sys/fs/cgroup/memory/box/memory.limit_in_bytes", "9223372036854771712");
  EXPECT_EQ(group_memory_limit(root_.string()), std::nullopt);
  write("/sys/fs/cgroup/unified/app/memory.max", "1073741824");
  write("/sys/fs/cgroup/unified/app/task/memory.max", "max");
  EXPECT_EQ(group_memory_limit(root_.string()), std::uint64_t{1} << 30);
}

TEST_F(ControlGroups, LimitNothingWhereThereAreNone) {
  EXPECT_EQ(limit(), std::nullopt);
  EXPECT_EQ(group_memory_limit(root_.string()), std::nullopt);
}

TEST_F(ControlGroups, CountTogetherWithTheCpusThatTheProcessMayRunOn) {
  std::thread([] {
    cpu_set_t all;
    ASSERT_EQ(sched_getaffinity(0, sizeof all, &all), 0);
    cpu_set_t one;
    CPU_ZERO(&one);
    for (int cpu = 0; CPU_COUNT(&one) == 0; ++cpu) {
      if (CPU_ISSET(cpu, &all)) CPU_SET(cpu, &one);
    }
    ASSERT_EQ(sched_setaffinity(0, sizeof one, &one), 0);  // affects only this thread
    EXPECT_EQ(usable_cpus(), 1u);
  }).join();
}

}  // namespace
}  // namespace penstock::worker
