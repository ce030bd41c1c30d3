#include "penstock/detail/calls/lasting_views.hpp"

#include <link.h>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <unordered_set>
#include <vector>

#include "penstock/detail/mutex.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {
namespace {

struct ConstantMemory {
  std::uintptr_t begin;
  std::uintptr_t end;
};

// Returns the read-only memory of the program, which has its literals. A library may be unloaded, so it does not count.
std::vector<ConstantMemory> constant_memory() {
  dl_phdr_info program{};
  const auto take_first = [](dl_phdr_info* info, std::size_t /*size*/, void* first) {
    *static_cast<dl_phdr_info*>(first) = *info;
    return 1;
  };
  dl_iterate_phdr(take_first, &program);
  std::vector<ConstantMemory> all;
  for (const auto& segment : std::span(program.dlpi_phdr, program.dlpi_phnum)) {
    const std::uintptr_t begin = program.dlpi_addr + segment.p_vaddr;
    if (segment.p_type == PT_LOAD && (segment.p_flags & PF_W) == 0) all.push_back({begin, begin + segment.p_memsz});
  }
  return all;
}

bool is_literal(const char* text) {
  static const auto& all = *new std::vector(constant_memory());
  const auto address = reinterpret_cast<std::uintptr_t>(text);
  return std::ranges::any_of(all,
                             [&](const ConstantMemory& part) { return address >= part.begin && address < part.end; });
}

struct LastingViews {
  // This is about the memory that a copy takes besides its letters.
  static constexpr std::size_t kOverhead = 96;

  Mutex mutex;
  std::deque<std::string> copies PENSTOCK_GUARDED_BY(mutex);
  std::unordered_set<std::string_view> index PENSTOCK_GUARDED_BY(mutex);
  std::size_t bytes PENSTOCK_GUARDED_BY(mutex) = 0;
};

}  // namespace

std::string_view lasting_view(std::string_view text) {
  if (is_literal(text.data())) return text;
  static auto& views = *new LastingViews;
  const MutexLock lock(views.mutex);
  if (const auto known = views.index.find(text); known != views.index.end()) return *known;
  if (views.bytes + text.size() + LastingViews::kOverhead > kMostLastingViewBytes) {
    throw Error("the views in keys and states have referred to " + std::to_string(views.copies.size()) +
                " different texts, whose copies have reached the limit of " +
                std::to_string(kMostLastingViewBytes >> 20U) +
                " MiB: replace std::string_view and const char* in your structs and containers with std::string");
  }
  views.bytes += text.size() + LastingViews::kOverhead;
  return *views.index.insert(views.copies.emplace_back(text)).first;
}

const char* LastingStrings::copy(const char* text) {
  const std::uintptr_t offset = reinterpret_cast<std::uintptr_t>(text) - reinterpret_cast<std::uintptr_t>(previous_);
  if (previous_ != nullptr && offset <= previous_copy_.size()) return previous_copy_.data() + offset;
  previous_copy_ = lasting_view(text);
  previous_ = text;
  return previous_copy_.data();
}

}  // namespace penstock::detail
