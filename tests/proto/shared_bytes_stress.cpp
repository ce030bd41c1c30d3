// Usage: shared_bytes_stress SECONDS [--ignore-readers]
//
// Processes write and read shared values whose memory is reused all the time, and are killed at random. Each value
// repeats one byte, which its reader knows. A reader that sees another byte has read memory that was reused too early.
// The exit code is 1 if that happened. --ignore-readers disables the check that prevents it.
#include <signal.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <random>
#include <string>
#include <thread>

#include "proto/values/segment.hpp"
#include "proto/values/shared_bytes.hpp"

namespace {

using namespace penstock::proto_values;  // NOLINT

constexpr std::size_t kSlots = 16;  // of each owner
constexpr std::size_t kOwners = 2;
constexpr std::size_t kReaders = 3;

// Announces a value.
struct Slot {
  std::atomic<unsigned> version;  // odd while it is written
  std::uint32_t process;
  std::uint32_t descriptor;
  char name[100];
  std::size_t size;
  char byte;
};
struct Table {
  std::array<std::array<Slot, kSlots>, kOwners> slots;
  std::atomic<std::uint64_t> made, read, late, wrong;
};

[[noreturn]] void own(Table& table, std::size_t number) {
  std::mt19937 random(std::random_device{}());
  std::array<std::shared_ptr<const SharedBytes>, kSlots> values;
  for (Slot& slot : table.slots[number]) slot.version += slot.version % 2;  // the last owner was killed
  while (true) {
    const std::size_t at = random() % kSlots;
    values[at] = nullptr;  // its name is still known
    const std::size_t size = 4096 + random() % 200'000;
    const char byte = static_cast<char>('a' + random() % 26);
    auto value = SharedBytes::make(std::string(size, byte));
    if (!value.ok()) std::abort();
    const Location location = (*value)->location();
    Slot& slot = table.slots[number][at];
    ++slot.version;
    slot.process = location.process;
    slot.descriptor = location.descriptor;
    std::strncpy(slot.name, location.name.c_str(), sizeof slot.name - 1);
    slot.size = size;
    slot.byte = byte;
    ++slot.version;
    values[at] = *std::move(value);
    ++table.made;
  }
}

[[noreturn]] void read_all(Table& table) {
  std::mt19937 random(std::random_device{}());
  while (true) {
    Slot& slot = table.slots[random() % kOwners][random() % kSlots];
    const unsigned version = slot.version;
    const Location location{slot.process, slot.descriptor, slot.name};
    const std::size_t size = slot.size;
    const char byte = slot.byte;
    std::atomic_thread_fence(std::memory_order_acquire);
    if (version % 2 != 0 || slot.version != version || size == 0) continue;
    const auto pause = [&] { std::this_thread::sleep_for(std::chrono::microseconds(random() % 300)); };
    if (random() % 4 == 0) pause();
    const auto bytes = read_shared(location, size);
    if (!bytes.ok()) {
      ++table.late;
      continue;
    }
    for (int pass = 0; pass < 3; ++pass) {
      if (bytes->view.find_first_not_of(byte) != std::string_view::npos) ++table.wrong;
      if (random() % 8 == 0) pause();
    }
    ++table.read;
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 2) return 2;
  Segment::ignore_readers = argc > 2 && std::string(argv[2]) == "--ignore-readers";
  void* const memory = mmap(nullptr, sizeof(Table), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (memory == MAP_FAILED) return 2;
  Table& table = *static_cast<Table*>(memory);
  std::array<pid_t, kOwners + kReaders> processes{};
  const auto start = [&](std::size_t number) {
    processes[number] = fork();
    if (processes[number] == 0) number < kOwners ? own(table, number) : read_all(table);
  };
  const auto end = [&](std::size_t number) {
    kill(processes[number], SIGKILL);
    waitpid(processes[number], nullptr, 0);
  };
  for (std::size_t i = 0; i < processes.size(); ++i) start(i);
  std::mt19937 random(1);
  std::uint64_t killed = 0;
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(std::atoi(argv[1]));
  for (; std::chrono::steady_clock::now() < until; ++killed) {
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
    const std::size_t victim = random() % processes.size();
    end(victim);
    start(victim);
  }
  for (std::size_t i = 0; i < processes.size(); ++i) end(i);
  std::printf("%llu values, %llu reads, %llu too late, %llu processes killed, %llu WRONG\n",
              static_cast<unsigned long long>(table.made), static_cast<unsigned long long>(table.read),
              static_cast<unsigned long long>(table.late), static_cast<unsigned long long>(killed),
              static_cast<unsigned long long>(table.wrong));
  return table.wrong == 0 ? 0 : 1;
}
