#include "penstock/detail/codec/container_settings.hpp"

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <mutex>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>

#include "penstock/log.hpp"
#include "runtime/codec/type_names.hpp"

namespace penstock::detail {
namespace {

thread_local bool is_on_trial = false;

bool is_first_doubt(const std::type_info& container) {
  static std::mutex mutex;
  static auto* const kDoubted = new std::set<std::string>();  // Values may still be encoded while the program exits.
  const std::lock_guard lock(mutex);
  return kDoubted->insert(container.name()).second;
}

// Reads a SettingsProbe in words of 8 bytes.
class ProbeWords {
 public:
  explicit ProbeWords(const SettingsProbe& probe) : probe_(probe) {}

  std::size_t count() const { return (probe_.size + kBytes - 1) / kBytes; }

  bool is_lost(std::size_t index) const {
    const std::uint64_t value = at(probe_.value, index);
    const std::uint64_t zeros = at(probe_.in_zeros, index);
    if (probe_.has_no_buffers && padding(index) == ~std::uint64_t{0}) return value != 0 && !is_managed(index);
    if (is_lost_beside_a_count(index)) return true;
    if (((value ^ zeros) & ~padding(index)) == 0 || is_managed(index) || is_size_of_a_deque(index)) return false;
    // An empty vector may still own memory.
    return probe_.refilled != nullptr || zeros != 0 || value < kLowestAddress || value >= kAddressLimit ||
           value % alignof(std::max_align_t) != 0;
  }

 private:
  static constexpr std::size_t kBytes = sizeof(std::uint64_t);
  static constexpr std::uint64_t kLowestAddress = std::uint64_t{1} << 22U;
  static constexpr std::uint64_t kAddressLimit = std::uint64_t{1} << 48U;

  std::uint64_t at(const void* object, std::size_t index) const {
    std::uint64_t word = 0;
    std::memcpy(&word, static_cast<const char*>(object) + index * kBytes,
                std::min(kBytes, probe_.size - index * kBytes));
    return word;
  }

  // Returns the bytes that the constructor has not written.
  std::uint64_t padding(std::size_t index) const {
    const std::uint64_t zeros = at(probe_.in_zeros, index);
    const std::uint64_t ones = at(probe_.in_ones, index);
    std::uint64_t mask = 0;
    for (std::uint64_t byte = 0xFF; byte != 0; byte <<= 8U) {
      if ((zeros & byte) == 0 && (ones & byte) == byte) mask |= byte;
    }
    return mask;
  }

  // Whether the word differs between default objects, as a pointer does, or changes with the elements.
  bool is_managed(std::size_t index) const {
    const std::uint64_t zeros = at(probe_.in_zeros, index);
    return ((zeros ^ at(probe_.in_ones, index)) & ~padding(index)) != 0 ||
           (probe_.refilled != nullptr && at(probe_.refilled, index) != zeros);
  }

  // Whether one half of the word follows from the elements, as an `int count` does, while the other half is lost.
  bool is_lost_beside_a_count(std::size_t index) const {
    if (probe_.refilled == nullptr) return false;
    const std::uint64_t refilled = at(probe_.refilled, index);
    const std::uint64_t filled = (refilled ^ at(probe_.in_zeros, index)) & ~padding(index);
    const std::uint64_t lost = (refilled ^ at(probe_.value, index)) & ~padding(index);
    constexpr std::uint64_t kLowHalf = 0xFFFF'FFFF;
    // A double changes in its upper half, and its rounding errors are in the lower one. Unlike a count, it is large.
    const bool is_count = (filled & kLowHalf) == 0 ? refilled >> 32U < kLowestAddress : filled <= kLowHalf;
    return filled != 0 && lost != 0 && is_count && (lost & (filled <= kLowHalf ? kLowHalf : ~kLowHalf)) == 0;
  }

  // A std::deque is a pointer, the size of its table and 8 further pointers. That size depends on its earlier elements.
  bool is_size_of_a_deque(std::size_t index) const {
    constexpr std::size_t kPointersAfter = 8;
    if (index == 0 || index + kPointersAfter >= count() || !is_managed(index - 1)) return false;
    for (std::size_t after = 1; after <= kPointersAfter; ++after) {
      if (!is_managed(index + after)) return false;
    }
    return true;
  }

  const SettingsProbe& probe_;
};

}  // namespace

bool has_other_settings(const SettingsProbe& probe) {
  const ProbeWords words(probe);
  for (std::size_t index = 0; index < words.count(); ++index) {
    if (words.is_lost(index)) return true;
  }
  return false;
}

void* filled_memory(void* memory, std::size_t size, unsigned char byte) { return std::memset(memory, byte, size); }

void report_settings(Settings settings, const std::type_info& container) {
  if (settings == Settings::kSame || (settings == Settings::kDoubtful && !is_first_doubt(container))) return;
  const std::string text = "a container of the type " + readable_type(container.name()) +
                           (settings == Settings::kLost ? " has" : " seems to have") +
                           " further members besides its elements, such as a capacity, which would be lost: list its "
                           "members with `PENSTOCK_CLASS(Name, a, b);` in the class, or specialise penstock::Codec";
  if (settings == Settings::kLost) throw std::invalid_argument(text);
  log(LogLevel::kWarning, "codec", text);
}

void refuse_comparator(const std::type_info& comparator) {
  throw std::invalid_argument("the comparator of a set or a map has a state that cannot be encoded, in the type " +
                              readable_type(comparator.name()) +
                              ": use a pointer to a function, a plain struct, or a class with PENSTOCK_CLASS");
}

Trial::Trial() : is_nested_(std::exchange(is_on_trial, true)) {}

Trial::~Trial() { is_on_trial = is_nested_; }

}  // namespace penstock::detail
