#include "penstock/detail/codec/payload.hpp"

#ifdef __SSE2__
#include <emmintrin.h>
#endif

#include <atomic>
#include <cstdint>
#include <cstring>

#include "penstock/error.hpp"

namespace penstock::detail {
namespace {

std::atomic<SharedAllocator> allocator{nullptr};

// Another core has read this memory before, and will read it next. On AMD's processors, writing past the caches saves
// fetching it from there. On an Intel Xeon, memcpy() is faster.
void copy_to_shared(char* to, std::string_view from) {
#ifdef __SSE2__
  constexpr std::size_t kLeastUncached = std::size_t{128} << 10;
  constexpr std::size_t kStep = sizeof(__m128i);
  if (from.size() >= kLeastUncached && reinterpret_cast<std::uintptr_t>(to) % kStep == 0 && __builtin_cpu_is("amd")) {
    for (; from.size() >= kStep; from.remove_prefix(kStep), to += kStep) {
      _mm_stream_si128(reinterpret_cast<__m128i*>(to), _mm_loadu_si128(reinterpret_cast<const __m128i*>(from.data())));
    }
    _mm_sfence();
  }
#endif
  std::memcpy(to, from.data(), from.size());
}

}  // namespace

void set_shared_allocator(SharedAllocator allocate) { allocator = allocate; }

SharedMemoryPtr allocate_shared(std::size_t size, std::size_t aligned) {
  const SharedAllocator allocate = allocator;
  return allocate == nullptr ? nullptr : allocate(size, aligned);
}

void refuse_writing() {
  throw Error(
      "Array::writable(): the elements cannot change any more, because the Array was copied, sent or received: copy "
      "them into a new Array::make(n)");
}

std::string Payload::take() {
  if (!memory_) return std::move(bytes_);
  std::string copy(view());
  memory_ = nullptr;
  return copy;
}

LargeRuns::Noting::Target& LargeRuns::Noting::current() {
  static thread_local Target target;
  return target;
}

bool LargeRuns::note(std::string_view array, const std::string& out, SharedMemoryPtr memory) {
  const auto [runs, target] = Noting::current();
  if (target != &out || array.size() < kLeast) return false;
  runs->runs_.push_back({out.size(), array, std::move(memory)});
  return true;
}

Payload LargeRuns::join(std::string bytes, std::size_t unshared) {
  if (runs_.empty()) return bytes;
  std::vector<Run> runs = std::exchange(runs_, {});
  if (const Run& last = runs.front(); runs.size() == 1 && last.at == bytes.size() && last.memory) {
    // The array is the end of the value and in shared memory already.
    if (last.memory->prepend(bytes)) return Payload(std::move(runs.front().memory));
  }
  std::size_t size = bytes.size();
  for (const Run& run : runs) size += run.bytes.size();
  SharedMemoryPtr memory = size > unshared ? allocate_shared(size, runs.front().at) : nullptr;
  std::string joined;
  if (!memory) joined.reserve(size);
  char* to = memory ? memory->begin() : nullptr;
  const auto add = [&](std::string_view part) {
    if (!memory) return static_cast<void>(joined.append(part));
    copy_to_shared(to, part);
    to += part.size();
  };
  const std::string_view between = bytes;
  std::size_t done = 0;
  for (const Run& run : runs) {
    add(between.substr(done, run.at - done));
    add(run.bytes);
    done = run.at;
  }
  add(between.substr(done));
  return memory ? Payload(std::move(memory)) : Payload(std::move(joined));
}

}  // namespace penstock::detail
