#include "proto/values/shared_bytes.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstring>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace penstock::proto_values {
namespace {

std::shared_ptr<const SharedBytes> make(std::string_view bytes) {
  auto made = SharedBytes::make(bytes);
  EXPECT_TRUE(made.ok()) << made.status();
  return *std::move(made);
}

absl::StatusOr<Bytes> read(const SharedBytes& bytes) { return read_shared(bytes.location(), bytes.size()); }

TEST(SharedBytes, AreReadAfterTheirOwnerHasFreedThem) {
  auto made = make("of this process");
  const auto found = read(*made);
  ASSERT_TRUE(found.ok()) << found.status();
  made.reset();
  EXPECT_EQ(make("something else")->size(), 14u);
  EXPECT_EQ(found->view, "of this process");
}

TEST(SharedBytes, MayBeNone) {
  const auto made = make("");
  ASSERT_TRUE(read(*made).ok());
  EXPECT_TRUE(read(*made)->view.empty());
}

TEST(SharedBytes, MayBeMany) {
  std::string many(std::size_t{9} << 20, 'x');
  many.back() = 'y';
  const auto made = make(many);
  EXPECT_EQ(read(*made)->view, many);
}

TEST(SharedBytes, HaveUniqueNames) { EXPECT_NE(make("a")->location().name, make("a")->location().name); }

TEST(SharedBytes, OfAnotherNameOrSizeAreNotFound) {
  const auto made = make("bytes");
  const auto with_name = [&](const std::string& name) {
    Location location = made->location();
    location.name = name;
    return read_shared(location, 5).status();
  };
  const std::string name = made->location().name;
  EXPECT_TRUE(with_name(name).ok());
  for (const std::string& other : {name + "1", std::string(), std::string("#"), "x" + name, name.substr(0, 20)}) {
    EXPECT_TRUE(absl::IsNotFound(with_name(other))) << other;
  }
  EXPECT_TRUE(absl::IsNotFound(read_shared(made->location(), 4).status()));
  EXPECT_TRUE(absl::IsNotFound(read_shared(made->location(), 6).status()));
  EXPECT_TRUE(absl::IsNotFound(read_shared(made->location(), std::size_t{1} << 62).status()));
}

TEST(SharedBytes, AreNotFoundWhenTheirMemoryIsReused) {
  auto old = make(std::string(100'000, 'a'));
  const Location location = old->location();
  old.reset();
  EXPECT_TRUE(absl::IsNotFound(read_shared(location, 100'000).status()));
  const auto next = make(std::string(100'000, 'b'));
  ASSERT_EQ(next->location().descriptor, location.descriptor) << "the memory was not reused";
  EXPECT_TRUE(absl::IsNotFound(read_shared(location, 100'000).status()));
  EXPECT_EQ(read(*next)->view, std::string(100'000, 'b'));
}

TEST(SharedBytes, AreNotReplacedWhileSomebodyReadsThem) {
  auto first = make(std::string(100'000, 'a'));
  auto reader = read(*first);
  const auto descriptor = first->location().descriptor;
  first.reset();
  const auto second = make(std::string(100'000, 'b'));
  EXPECT_NE(second->location().descriptor, descriptor);
  EXPECT_EQ(reader->view, std::string(100'000, 'a'));
  reader = absl::CancelledError();
  EXPECT_EQ(make(std::string(100'000, 'c'))->location().descriptor, descriptor);
}

TEST(SharedBytes, AreNotConfusedWithOtherFiles) {
  const int file = open("/proc/self/status", O_RDONLY);
  const Location location{static_cast<std::uint32_t>(getpid()), static_cast<std::uint32_t>(file), "penstock-1-1#1"};
  EXPECT_TRUE(absl::IsNotFound(read_shared(location, 0).status()));
  close(file);
}

TEST(SharedBytes, CannotBeResizedByOthers) {
  const auto made = make("fixed");
  const std::string path = "/proc/self/fd/" + std::to_string(made->location().descriptor);
  const int file = open(path.c_str(), O_RDWR);
  ASSERT_GE(file, 0);
  EXPECT_NE(ftruncate(file, 1), 0);
  EXPECT_NE(ftruncate(file, 1 << 30), 0);
  close(file);
  EXPECT_EQ(read(*made)->view, "fixed");
}

TEST(SharedBytes, CannotBeWrittenByOthers) {
  constexpr int kSealFutureWrite = 0x10;
  const int probe = memfd_create("probe", MFD_CLOEXEC | MFD_ALLOW_SEALING);
  const bool has_seal = fcntl(probe, F_ADD_SEALS, kSealFutureWrite) == 0;
  close(probe);
  if (!has_seal) GTEST_SKIP() << "this seal needs Linux 5.1";
  const auto made = make("fixed");
  const std::string path = "/proc/self/fd/" + std::to_string(made->location().descriptor);
  const int file = open(path.c_str(), O_RDWR);
  ASSERT_GE(file, 0);
  EXPECT_EQ(pwrite(file, "other", 5, 0), -1);
  EXPECT_EQ(mmap(nullptr, 5, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0), MAP_FAILED);
  close(file);
  EXPECT_EQ(read(*made)->view, "fixed");
}

TEST(SharedBytes, TakeBytesBeforeThemOnce) {
  auto made = *SharedBytes::reserve(100'000);
  std::memset(made->begin(), 'x', made->size());
  EXPECT_EQ(reinterpret_cast<std::uintptr_t>(made->begin()) % 64, 0u);
  EXPECT_FALSE(made->prepend(std::string(detail::kMostBeforeArray + 1, 'a')));
  EXPECT_TRUE(made->prepend(std::string(detail::kMostBeforeArray, 'a')));
  EXPECT_FALSE(made->prepend("b"));
  EXPECT_EQ(read(*made)->view, std::string(detail::kMostBeforeArray, 'a') + std::string(100'000, 'x'));
}

TEST(SharedBytes, BeginWhereOneOfThemIsAligned) {
  for (const std::size_t aligned : {0, 1, 8, 63, 64, 12'345}) {
    const auto made = *SharedBytes::reserve(20'000, aligned);
    EXPECT_EQ(reinterpret_cast<std::uintptr_t>(made->begin() + aligned) % 64, 0u) << aligned;
  }
}

TEST(SharedBytes, ReceiveEveryByteOfLargeArraysOfOddSizes) {
  share_large_values();
  std::string array(200'003, '\0');
  for (std::size_t i = 0; i < array.size(); ++i) array[i] = static_cast<char>(i % 251);
  detail::LargeRuns runs;
  std::string bytes = "before";
  {
    const detail::LargeRuns::Noting noting(runs, bytes);
    ASSERT_TRUE(detail::LargeRuns::note(array, bytes));
    bytes += "between";
    ASSERT_TRUE(detail::LargeRuns::note(array, bytes));
  }
  const detail::Payload payload = runs.join(bytes + "after");
  detail::set_shared_allocator(nullptr);
  EXPECT_NE(payload.memory(), nullptr);
  EXPECT_TRUE(payload.view() == "before" + array + "between" + array + "after");
}

TEST(SharedBytes, ThatWereReadBeforeAreNotFoundInAnotherFile) {
  const auto made = make("bytes");
  const auto other = make("other");
  ASSERT_TRUE(read(*made).ok());
  Location location = made->location();
  location.descriptor = other->location().descriptor;
  EXPECT_TRUE(absl::IsNotFound(read_shared(location, 5).status()));
}

TEST(SharedBytes, AreRefusedIfTheMachineHasNoMemoryForThem) {
  EXPECT_TRUE(absl::IsResourceExhausted(SharedBytes::reserve(std::size_t{1} << 46).status()));
  EXPECT_TRUE(absl::IsResourceExhausted(SharedBytes::reserve(~std::size_t{0}).status()));
}

// Sets the number of descriptors that this process may have.
class Descriptors {
 public:
  explicit Descriptors(rlim_t count) {
    getrlimit(RLIMIT_NOFILE, &before_);
    const rlimit limit{count, before_.rlim_max};
    setrlimit(RLIMIT_NOFILE, &limit);
  }
  ~Descriptors() { setrlimit(RLIMIT_NOFILE, &before_); }

 private:
  rlimit before_{};
};

TEST(SharedBytes, AreRefusedWhenTooManyDescriptorsAreInUse) {
  trim_idle_segments(0);  // they have descriptors too
  const Descriptors few(90);
  std::vector<std::shared_ptr<const SharedBytes>> made;
  for (int i = 0; i < 30; ++i) made.push_back(make("x"));
  EXPECT_TRUE(absl::IsResourceExhausted(SharedBytes::make("x").status()));
  made.pop_back();
  EXPECT_TRUE(SharedBytes::make("x").ok());
}

TEST(SharedBytes, AreRefusedBeyondTheLimitOfFileSizes) {
  rlimit before{};
  getrlimit(RLIMIT_FSIZE, &before);
  const rlimit small{100'000, before.rlim_max};
  setrlimit(RLIMIT_FSIZE, &small);
  trim_idle_segments(0);  // otherwise it would use one of these
  EXPECT_TRUE(absl::IsResourceExhausted(SharedBytes::make(std::string(5 << 20, 'x')).status()));
  setrlimit(RLIMIT_FSIZE, &before);
}

TEST(SharedBytes, AreCopiedWhenTooManyAreRead) {
  std::vector<std::shared_ptr<const SharedBytes>> made;
  for (int i = 0; i < 40; ++i) made.push_back(make(std::to_string(i)));
  trim_idle_segments(0);  // they have descriptors too
  const Descriptors few(90);
  std::vector<Bytes> read_bytes;
  for (const auto& one : made) {
    auto bytes = read(*one);
    ASSERT_TRUE(bytes.ok()) << bytes.status();
    read_bytes.push_back(*std::move(bytes));
  }
  made.clear();
  for (int i = 0; i < 40; ++i) EXPECT_EQ(read_bytes[static_cast<std::size_t>(i)].view, std::to_string(i));
}

TEST(SharedBytes, KeepLittleIdleMemory) {
  limit_idle_memory({.bytes = 1 << 20, .segments = 3, .mappings = 2});
  {
    std::vector<std::shared_ptr<const SharedBytes>> made;
    for (int i = 0; i < 10; ++i) {
      made.push_back(make(std::string(100'000, 'x')));
      EXPECT_TRUE(read(*made.back()).ok());
    }
    EXPECT_EQ(shared_usage().segments, 10u);
    EXPECT_LE(shared_usage().mappings, 2u);
  }
  EXPECT_EQ(shared_usage().segments, 0u);
  EXPECT_LE(shared_usage().idle, 3u);
  EXPECT_GT(shared_usage().idle, 0u);
  make(std::string(3 << 20, 'x'));
  EXPECT_LE(shared_usage().idle_bytes, 1u << 20);
  limit_idle_memory({});
  make(std::string(3 << 20, 'x'));
  trim_idle_segments(0);
  EXPECT_EQ(shared_usage().idle_bytes, 0u);
}

// Runs a function in a process that fork() makes. Returns whether it returned true.
template <class Function>
bool in_child(Function function) {
  const pid_t child = fork();
  if (child == 0) _exit(function() ? 0 : 1);
  int status = 1;
  waitpid(child, &status, 0);
  return WIFEXITED(status) && WEXITSTATUS(status) == 0;
}

TEST(SharedBytes, AreNotTouchedByAChildThatFreesThem) {
  auto made = make("of the parent");
  auto bytes = read(*made);
  EXPECT_TRUE(in_child([&] {
    made.reset();
    bytes = absl::CancelledError();
    // It can share and read bytes itself. They are never freed, because that would start a thread, which
    // ThreadSanitizer does not allow after fork().
    const auto* const own = new auto(make("of the child"));
    const auto* const found = new auto(read(**own));
    return found->ok() && (*found)->view == "of the child";
  }));
  EXPECT_EQ(bytes->view, "of the parent");
  EXPECT_EQ(read(*made)->view, "of the parent");
}

TEST(SharedBytes, HaveOtherNamesInAChild) {
  const auto before = make("a");
  int ends[2];
  ASSERT_EQ(pipe(ends), 0);
  const pid_t child = fork();
  if (child == 0) {
    const std::string name = unique_name();
    _exit(write(ends[1], name.data(), name.size()) > 0 ? 0 : 1);
  }
  waitpid(child, nullptr, 0);
  char name[100] = {};
  ASSERT_GT(::read(ends[0], name, sizeof name - 1), 0);
  EXPECT_NE(unique_name(), name);
  close(ends[0]);
  close(ends[1]);
}

TEST(SharedBytes, StayWhileAForkedReaderUsesThem) {
  auto made = make(std::string(100'000, 'a'));
  auto bytes = read(*made);
  int go[2];
  ASSERT_EQ(pipe(go), 0);
  const pid_t child = fork();
  if (child == 0) {
    char one = 0;
    _exit(::read(go[0], &one, 1) == 1 && bytes->view == std::string(100'000, 'a') ? 0 : 1);
  }
  bytes = absl::CancelledError();
  made.reset();
  const auto next = make(std::string(100'000, 'b'));
  ASSERT_EQ(write(go[1], "x", 1), 1);
  int status = 1;
  waitpid(child, &status, 0);
  EXPECT_EQ(status, 0);
  close(go[0]);
  close(go[1]);
}

// A process that shares `bytes` until it is killed.
class Sharer {
 public:
  explicit Sharer(std::string_view bytes) {
    int ends[2];
    EXPECT_EQ(pipe(ends), 0);
    pid_ = fork();
    if (pid_ == 0) {
      const auto made = SharedBytes::make(bytes);
      const Location location = (*made)->location();
      Found found{location.descriptor, {}};
      std::strncpy(found.name, location.name.c_str(), sizeof found.name - 1);
      if (write(ends[1], &found, sizeof found) != sizeof found) _exit(1);
      while (true) pause();
    }
    Found found{};
    EXPECT_EQ(::read(ends[0], &found, sizeof found), static_cast<ssize_t>(sizeof found));
    location_ = {static_cast<std::uint32_t>(pid_), found.descriptor, found.name};
    close(ends[0]);
    close(ends[1]);
  }
  ~Sharer() { kill(); }

  const Location& location() const { return location_; }
  void kill() {
    if (std::exchange(dead_, true)) return;
    ::kill(pid_, SIGKILL);
    waitpid(pid_, nullptr, 0);
  }

 private:
  struct Found {
    std::uint32_t descriptor;
    char name[64];
  };
  pid_t pid_ = 0;
  bool dead_ = false;
  Location location_;
};

TEST(SharedBytes, OfAnotherProcessAreReadWithoutIt) {
  Sharer sharer("of the child");
  const auto bytes = read_shared(sharer.location(), 12);
  ASSERT_TRUE(bytes.ok()) << bytes.status();
  EXPECT_EQ(bytes->view, "of the child");
  sharer.kill();
  EXPECT_EQ(bytes->view, "of the child");
}

TEST(SharedBytes, OfADeadProcessAreNotFound) {
  Sharer sharer("of the child");
  ASSERT_TRUE(read_shared(sharer.location(), 12).ok());
  sharer.kill();
  EXPECT_TRUE(absl::IsNotFound(read_shared(sharer.location(), 12).status()));
}

}  // namespace
}  // namespace penstock::proto_values
