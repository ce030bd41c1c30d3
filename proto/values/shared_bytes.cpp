#include "proto/values/shared_bytes.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>
#include <fstream>
#include <functional>
#include <map>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "penstock/detail/mutex.hpp"
#include "proto/limits.hpp"
#include "proto/values/segment.hpp"

#ifndef F_SEAL_FUTURE_WRITE
#define F_SEAL_FUTURE_WRITE 0x0010
#endif

namespace penstock::proto_values {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::chrono::seconds kKeepIdle{2};

std::string link_target(const std::string& path) {
  char target[256];
  const ssize_t length = readlink(path.c_str(), target, sizeof target);
  return length < 0 ? "" : std::string(target, static_cast<std::size_t>(length));
}

std::size_t machine_bytes() {
  static const auto bytes = static_cast<std::size_t>(sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE));
  return bytes;
}

std::size_t most_shared() {
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  return std::min(kMostShared, static_cast<std::size_t>(limit.rlim_cur / 3));
}

}  // namespace

// ---- segments -----------------------------------------------------------------------------------

Descriptor::~Descriptor() {
  if (number_ >= 0) close(number_);
}

Mapping Mapping::create(int descriptor, std::size_t size, int protection) {
  Mapping mapping;
  // The owner of a segment writes most of its pages, and one call maps them faster than a page fault for each.
  const int populate = (protection & PROT_WRITE) != 0 ? MAP_POPULATE : 0;
  void* const begin = mmap(nullptr, size, protection, MAP_SHARED | populate, descriptor, 0);
  if (begin == MAP_FAILED) return mapping;
  mapping.begin_ = static_cast<char*>(begin);
  mapping.size_ = size;
  return mapping;
}

Mapping::~Mapping() {
  if (begin_ != nullptr) munmap(begin_, size_);
}

std::unique_ptr<Segment> Segment::create(std::size_t capacity) {
  // Beyond this limit (ulimit -f), the system would end the process.
  rlimit file_size{};
  if (getrlimit(RLIMIT_FSIZE, &file_size) == 0 && capacity > file_size.rlim_cur) return nullptr;
  std::string name = unique_name();
  Descriptor file(memfd_create(name.c_str(), MFD_CLOEXEC | MFD_ALLOW_SEALING));
  // Allocates the memory now, because a write to memory that the system cannot provide would end the process.
  if (!file || fallocate(file.number(), 0, 0, static_cast<off_t>(capacity)) != 0) return nullptr;
  Mapping memory = Mapping::create(file.number(), capacity, PROT_READ | PROT_WRITE);
  if (!memory) return nullptr;
  // A seal protects against mistakes only, because every process that can open the file has the same user. Kernels
  // before 5.1 and some containers refuse it.
  constexpr int kSize = F_SEAL_SHRINK | F_SEAL_GROW;
  if (fcntl(file.number(), F_ADD_SEALS, kSize | F_SEAL_FUTURE_WRITE | F_SEAL_SEAL) != 0) {
    fcntl(file.number(), F_ADD_SEALS, kSize);
  }
  return std::unique_ptr<Segment>(new Segment(std::move(file), std::move(memory), std::move(name)));
}

bool Segment::is_free() const {
  if (flock(file_.number(), LOCK_EX | LOCK_NB) != 0) return ignore_readers;
  flock(file_.number(), LOCK_UN);
  return true;
}

char* Segment::place(std::size_t begin, std::size_t size) {
  head().begin = begin;
  head().size = size;
  return memory_.begin() + begin;
}

std::string Segment::name() const { return absl::StrCat(name_, "#", head().use.load()); }

namespace {

// The segments of this process that contain no value.
class IdleSegments {
 public:
  IdleSegments() { limit({}); }

  // Returns null if none has a suitable size.
  std::unique_ptr<Segment> take(std::size_t capacity) {
    constexpr int kMostTries = 8;  // others may be read by somebody
    const detail::MutexLock lock(mutex_);
    auto found = idle_.lower_bound(capacity);
    for (int i = 0; i < kMostTries && found != idle_.end() && found->first <= 2 * capacity; ++i) {
      if (!found->second.segment->is_free()) {
        idle_.insert(idle_.extract(found++));  // after the others of its size, so that the next call tries those first
        continue;
      }
      auto segment = std::move(found->second.segment);
      remove(found);
      return segment;
    }
    return nullptr;
  }

  void add(std::unique_ptr<Segment> segment) {
    std::vector<std::unique_ptr<Segment>> gone;  // unmapped after the lock is released
    const detail::MutexLock lock(mutex_);
    const std::size_t capacity = segment->capacity();
    bytes_ += capacity;
    // Before others of this size, because recently used memory is in the caches.
    idle_.emplace_hint(idle_.lower_bound(capacity), capacity, Idle{std::move(segment), Clock::now()});
    const std::size_t most = std::min(limits_.segments, most_shared() / 4);  // each has a descriptor
    while (bytes_ > limits_.bytes || idle_.size() > most) gone.push_back(remove_oldest());
  }

  void trim(std::size_t bytes) {
    std::vector<std::unique_ptr<Segment>> gone;
    const detail::MutexLock lock(mutex_);
    while (bytes_ > bytes) gone.push_back(remove_oldest());
  }
  // Returns whether any are left.
  bool trim(Clock::time_point since) {
    std::vector<std::unique_ptr<Segment>> gone;
    const detail::MutexLock lock(mutex_);
    for (auto it = idle_.begin(); it != idle_.end();) {
      const auto next = std::next(it);
      if (it->second.since < since) gone.push_back(remove(it));
      it = next;
    }
    return !idle_.empty();
  }

  void limit(const IdleLimits& limits) {
    const detail::MutexLock lock(mutex_);
    limits_ = limits;
    limits_.bytes = std::min(limits.bytes, machine_bytes() / 8);
  }
  void count(SharedUsage& usage) {
    const detail::MutexLock lock(mutex_);
    usage.idle = idle_.size();
    usage.idle_bytes = bytes_;
  }

 private:
  struct Idle {
    std::unique_ptr<Segment> segment;
    Clock::time_point since;
  };
  using All = std::multimap<std::size_t, Idle>;  // by capacity

  std::unique_ptr<Segment> remove(All::iterator at) PENSTOCK_REQUIRES(mutex_) {
    auto segment = std::move(at->second.segment);
    bytes_ -= at->first;
    idle_.erase(at);
    return segment;
  }
  std::unique_ptr<Segment> remove_oldest() PENSTOCK_REQUIRES(mutex_) {
    return remove(std::min_element(idle_.begin(), idle_.end(),
                                   [](const auto& a, const auto& b) { return a.second.since < b.second.since; }));
  }

  detail::Mutex mutex_;
  All idle_ PENSTOCK_GUARDED_BY(mutex_);
  std::size_t bytes_ PENSTOCK_GUARDED_BY(mutex_) = 0;
  IdleLimits limits_ PENSTOCK_GUARDED_BY(mutex_);
};

// The segments of other processes that this one has mapped.
class ForeignSegments {
 public:
  explicit ForeignSegments(std::function<void()> trim_later) : trim_later_(std::move(trim_later)) {}

  absl::StatusOr<Bytes> read(const std::string& path, const std::string& name, std::uint64_t use, std::size_t size) {
    std::vector<Mapping> gone;  // unmapped after the lock is released
    detail::UniqueLock lock(mutex_);
    const absl::StatusOr<All::iterator> found = open_segment(path, name);
    if (!found.ok()) return found.status();
    Mapped& mapped = (*found)->second;
    const auto& head = *reinterpret_cast<const SegmentHead*>(mapped.memory.begin());
    const std::size_t begin = head.begin;
    const std::size_t capacity = mapped.memory.size();
    const bool same = head.use == use && head.size == size && begin <= capacity && size <= capacity - begin;
    const auto bytes = same ? std::string_view(mapped.memory.begin() + begin, size) : std::string_view();
    if (same && (mapped.readers > 0 || read_ < most_shared())) {
      if (mapped.readers++ == 0) ++read_;
      return Bytes{bytes, std::shared_ptr<const void>(bytes.data(), [this, at = *found](const void*) { release(at); })};
    }
    const auto copy = std::make_shared<const std::string>(bytes);  // because too many are being read
    if (mapped.readers == 0) becomes_idle(*found, gone);
    lock.unlock();
    trim_later_();
    if (!same) return not_found(path, name);
    return Bytes{*copy, copy};
  }

  // Returns whether any idle ones are left.
  bool trim(Clock::time_point since) {
    std::vector<Mapping> gone;
    const detail::MutexLock lock(mutex_);
    for (auto it = mapped_.begin(); it != mapped_.end();) {
      const auto next = std::next(it);
      if (it->second.readers == 0 && it->second.since < since) remove(it, gone);
      it = next;
    }
    return mapped_.size() > read_;
  }

  void limit(const IdleLimits& limits) {
    const detail::MutexLock lock(mutex_);
    limits_ = limits;
  }
  std::size_t count() {
    const detail::MutexLock lock(mutex_);
    return mapped_.size();
  }

 private:
  using FileId = std::pair<dev_t, ino_t>;
  struct Mapped {
    Mapping memory;
    FileId file;
    Descriptor lock;            // exists while there are readers; a child that fork() makes keeps the lock too
    std::size_t readers = 0;    // in this process
    Clock::time_point since{};  // the last reader left
  };
  using All = std::map<std::string, Mapped>;  // by name

  static absl::Status not_found(const std::string& path, const std::string& name) {
    return absl::NotFoundError(absl::StrCat("no shared bytes ", name, " in ", path));
  }

  // Returns a segment with a reader's lock.
  absl::StatusOr<All::iterator> open_segment(const std::string& path, const std::string& name)
      PENSTOCK_REQUIRES(mutex_) {
    auto found = mapped_.find(name);
    if (found != mapped_.end() && found->second.readers > 0) return found;
    Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
    // Looks at the opened file instead of the path, which may refer to another file by now.
    struct stat status {};
    if (!file || fstat(file.number(), &status) != 0) return not_found(path, name);
    const FileId id{status.st_dev, status.st_ino};
    const std::string self = absl::StrCat("/proc/self/fd/", file.number());
    const bool is_known = found != mapped_.end() && found->second.file == id;  // reading the name takes much longer
    if (!is_known && link_target(self) != absl::StrCat("/memfd:", name, " (deleted)")) return not_found(path, name);
    if (flock(file.number(), LOCK_SH | LOCK_NB) != 0) return not_found(path, name);  // it gets another value
    if (found == mapped_.end()) {
      const auto capacity = static_cast<std::size_t>(status.st_size);
      if (capacity < kHeadBytes) return not_found(path, name);
      // Another descriptor, because a mapping keeps the lock of the one that it was made with.
      const Descriptor again(open(self.c_str(), O_RDONLY | O_CLOEXEC));
      Mapping memory = Mapping::create(again.number(), capacity, PROT_READ);
      if (!memory) return absl::ResourceExhaustedError(absl::StrCat("cannot map ", capacity, " bytes"));
      found = mapped_.try_emplace(name).first;
      found->second.memory = std::move(memory);
      found->second.file = id;
    } else {
      idle_bytes_ -= found->second.memory.size();
    }
    found->second.lock = std::move(file);
    return found;
  }

  void release(All::iterator mapped);
  void becomes_idle(All::iterator mapped, std::vector<Mapping>& gone) PENSTOCK_REQUIRES(mutex_) {
    mapped->second.lock = Descriptor();
    mapped->second.since = Clock::now();
    idle_bytes_ += mapped->second.memory.size();
    while (mapped_.size() - read_ > limits_.mappings || idle_bytes_ > limits_.bytes) {
      auto oldest = mapped_.end();
      for (auto it = mapped_.begin(); it != mapped_.end(); ++it) {
        const bool idle = it->second.readers == 0;
        if (idle && (oldest == mapped_.end() || it->second.since < oldest->second.since)) oldest = it;
      }
      remove(oldest, gone);
    }
  }
  void remove(All::iterator mapped, std::vector<Mapping>& gone) PENSTOCK_REQUIRES(mutex_) {
    idle_bytes_ -= mapped->second.memory.size();
    gone.push_back(std::move(mapped->second.memory));
    mapped_.erase(mapped);
  }

  const std::function<void()> trim_later_;
  detail::Mutex mutex_;
  All mapped_ PENSTOCK_GUARDED_BY(mutex_);
  std::size_t read_ PENSTOCK_GUARDED_BY(mutex_) = 0;  // those with readers
  std::size_t idle_bytes_ PENSTOCK_GUARDED_BY(mutex_) = 0;
  IdleLimits limits_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace

// Everything that this process shares and reads. Never destroyed, because detached threads may use it while the process
// exits. A process that fork() makes begins with a new one, because the memory still belongs to its parent.
struct Sharing {
  static Sharing& current() {
    static std::atomic<Sharing*> current{new Sharing};
    static const int handler = pthread_atfork(nullptr, nullptr, [] { current = new Sharing; });
    static_cast<void>(handler);
    return *current;
  }

  // Frees idle memory in time. The thread ends when there is none.
  void trim_later() {
    if (trims.exchange(true)) return;
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);  // signals of the program are not for this thread
    try {
      std::thread([this] {
        do {
          std::this_thread::sleep_for(kKeepIdle / 2);
        } while (trim(Clock::now() - kKeepIdle));
        trims = false;
        if (trim(Clock::time_point::min())) trim_later();  // added a moment ago
      }).detach();
    } catch (const std::system_error&) {
      trims = false;  // the next idle segment tries again
    }
    pthread_sigmask(SIG_SETMASK, &before, nullptr);
  }

  // Frees what has been idle since then. Returns whether anything else is idle.
  bool trim(Clock::time_point since) {
    const bool segments = idle.trim(since);
    return foreign.trim(since) || segments;
  }

  std::atomic<std::size_t> in_use{0};  // segments
  std::atomic<std::size_t> bytes{0};   // of these
  std::atomic<bool> trims{false};
  IdleSegments idle;
  ForeignSegments foreign{[this] { trim_later(); }};
};

void ForeignSegments::release(All::iterator mapped) {
  if (this != &Sharing::current().foreign) return;
  {
    std::vector<Mapping> gone;
    const detail::MutexLock lock(mutex_);
    if (--mapped->second.readers > 0) return;
    --read_;
    becomes_idle(mapped, gone);
  }
  trim_later_();
}

namespace {

// The earliest position of a value. There is room before it for prepend().
constexpr std::size_t kFirstByte = kHeadBytes + detail::kMostBeforeArray;
static_assert(kFirstByte % 64 == 0);

// Rounds up to a size that other values of about this size need too.
std::size_t round_up(std::size_t size) {
  constexpr std::size_t kLeast = std::size_t{64} << 10;
  const std::size_t step = std::max(kLeast, std::bit_floor(size) / 4);
  return (size + step - 1) / step * step;
}

}  // namespace

void limit_idle_memory(const IdleLimits& limits) {
  Sharing::current().idle.limit(limits);
  Sharing::current().foreign.limit(limits);
}

void trim_idle_segments(std::size_t bytes) { Sharing::current().idle.trim(bytes); }

SharedUsage shared_usage() {
  Sharing& sharing = Sharing::current();
  SharedUsage usage{.segments = sharing.in_use, .bytes = sharing.bytes, .mappings = sharing.foreign.count()};
  sharing.idle.count(usage);
  return usage;
}

const std::string& this_machine() {
  static const std::string machine = [] {
    std::string boot;
    std::ifstream("/proc/sys/kernel/random/boot_id") >> boot;
    return absl::StrCat(boot, " ", link_target("/proc/self/ns/pid"));
  }();
  return machine;
}

std::string unique_name() { return "penstock-value-" + proto_random::letters(26); }

// ---- values -------------------------------------------------------------------------------------

absl::StatusOr<std::shared_ptr<SharedBytes>> SharedBytes::reserve(std::size_t size, std::size_t aligned) {
  Sharing& sharing = Sharing::current();
  if (sharing.in_use >= most_shared()) {
    return absl::ResourceExhaustedError("this process already shares as many values as it can");
  }
  if (size > machine_bytes()) {
    return absl::ResourceExhaustedError(absl::StrCat("this machine has no memory for ", size, " bytes"));
  }
  const std::size_t capacity = round_up(kFirstByte + 64 + size);
  auto segment = sharing.idle.take(capacity);
  if (!segment) segment = Segment::create(capacity);
  if (!segment) {
    return absl::ResourceExhaustedError(absl::StrCat("cannot share ", size, " bytes: ", std::strerror(errno)));
  }
  return std::shared_ptr<SharedBytes>(new SharedBytes(std::move(segment), size, aligned));
}

SharedBytes::SharedBytes(std::unique_ptr<Segment> segment, std::size_t size, std::size_t aligned)
    : sharing_(&Sharing::current()),
      segment_(std::move(segment)),
      begin_(segment_->place(kFirstByte + (64 - aligned % 64) % 64, size)),
      size_(size) {
  ++sharing_->in_use;
  sharing_->bytes += segment_->capacity();
}

bool SharedBytes::prepend(std::string_view bytes) {
  if (bytes.size() > detail::kMostBeforeArray || prepended_.exchange(true)) return false;
  size_ += bytes.size();
  begin_ = segment_->place(segment_->begin() - bytes.size(), size_);
  std::memcpy(begin_, bytes.data(), bytes.size());
  return true;
}

absl::StatusOr<std::shared_ptr<const SharedBytes>> SharedBytes::make(std::string_view bytes) {
  auto made = reserve(bytes.size());
  if (!made.ok()) return made.status();
  std::memcpy((*made)->begin(), bytes.data(), bytes.size());
  return *std::move(made);
}

SharedBytes::~SharedBytes() {
  if (sharing_ != &Sharing::current()) {
    static_cast<void>(segment_.release());  // of the parent, which still uses it
    return;
  }
  --sharing_->in_use;
  sharing_->bytes -= segment_->capacity();
  segment_->forget();
  sharing_->idle.add(std::move(segment_));
  sharing_->trim_later();
}

Location SharedBytes::location() const {
  return {static_cast<std::uint32_t>(getpid()), static_cast<std::uint32_t>(segment_->descriptor()), segment_->name()};
}

void share_large_values() {
  detail::set_shared_allocator([](std::size_t size, std::size_t aligned) -> detail::SharedMemoryPtr {
    if (size <= proto_limits::kMaxInlineBytes) return nullptr;
    auto made = SharedBytes::reserve(size, aligned);
    return made.ok() ? *std::move(made) : nullptr;
  });
}

absl::StatusOr<Bytes> read_shared(const Location& location, std::size_t size) {
  const std::string& name = location.name;
  const std::size_t mark = name.rfind('#');
  std::uint64_t use = 0;
  if (mark == std::string::npos || !absl::SimpleAtoi(name.substr(mark + 1), &use)) {
    return absl::NotFoundError(absl::StrCat("'", name, "' is not the name of shared bytes"));
  }
  return Sharing::current().foreign.read(absl::StrCat("/proc/", location.process, "/fd/", location.descriptor),
                                         name.substr(0, mark), use, size);
}

}  // namespace penstock::proto_values
