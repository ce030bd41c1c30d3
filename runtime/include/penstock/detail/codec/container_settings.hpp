// A container is encoded as its elements. It may also have *settings*: a comparator with a state, a capacity, or the
// number of columns of a matrix. Its type cannot tell these from members that follow from the elements, such as a count.
// So this file checks the value, by comparing its memory with that of an object which has only the same elements.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <new>
#include <string>
#include <string_view>
#include <type_traits>
#include <typeinfo>

#include "penstock/detail/codec/codec_kind.hpp"
#include "penstock/detail/export.hpp"

namespace penstock::detail {

// The memory of four objects of one type.
struct SettingsProbe {
  const void* value;
  // Two default objects, made in memory with all bits clear and set. Their padding and their pointers differ.
  const void* in_zeros;
  const void* in_ones;
  // An object that was made like `in_zeros`, and then got the elements of the value. It is null if there are none.
  const void* refilled;
  std::size_t size;
  // Whether a whole word that the constructor does not write must be a member without an initialiser.
  bool has_no_buffers = false;
};

// Whether the value differs from a default object in memory that does not depend on the elements.
PENSTOCK_EXPORT bool has_other_settings(const SettingsProbe& probe);
// It is not inline, because the compiler would drop writes that come before a constructor.
PENSTOCK_EXPORT void* filled_memory(void* memory, std::size_t size, unsigned char byte);

// How a container differs from one that has only the same elements. A difference is doubtful if it may be a trace of
// earlier elements, such as the position of the first one in a ring.
enum class Settings : unsigned char { kSame, kDoubtful, kLost };

// Throws std::invalid_argument if settings are lost. If that is doubtful, it logs a warning once for each type.
PENSTOCK_EXPORT void report_settings(Settings settings, const std::type_info& container);
// Throws std::invalid_argument.
[[noreturn]] PENSTOCK_EXPORT void refuse_comparator(const std::type_info& comparator);

// While it exists, this thread encodes a container on trial, and does not check the containers within it.
class PENSTOCK_EXPORT Trial {
 public:
  Trial();
  Trial(const Trial&) = delete;
  Trial& operator=(const Trial&) = delete;
  ~Trial();

  bool is_nested() const { return is_nested_; }

 private:
  const bool is_nested_;
};

// A default object in memory that was filled with one byte before.
template <class T>
class Specimen {
 public:
  explicit Specimen(unsigned char byte) : object_(::new(filled_memory(memory_->bytes, sizeof(T), byte)) T) {
    if constexpr (PlainAggregate<T> && !std::is_empty_v<T>) {
      if constexpr (can_tie_fields<T>(std::make_index_sequence<field_count<T>()>())) {
        // A number without an initialiser would look like padding. The decoder begins with 0 there.
        const T model{};
        detail::visit_fields(*object_, [&](auto&... field) {
          detail::visit_fields(model, [&](const auto&... start) { (copy_scalar(start, field), ...); });
        });
      }
    }
  }
  Specimen(const Specimen&) = delete;
  Specimen& operator=(const Specimen&) = delete;
  ~Specimen() { std::destroy_at(object_); }

  T* get() const { return object_; }

 private:
  template <class From, class To>
  static void copy_scalar([[maybe_unused]] const From& from, [[maybe_unused]] To& to) {
    if constexpr (std::is_scalar_v<To> && !std::is_const_v<To>) to = from;
  }

  struct Memory {
    alignas(T) unsigned char bytes[sizeof(T)];
  };
  const std::unique_ptr<Memory> memory_ = std::make_unique<Memory>();
  T* const object_;
};

// Whether a comparator that cannot be encoded differs from a default one.
template <class T>
bool differs_from_default(const T& value) {
  const Specimen<T> in_zeros(0);
  const Specimen<T> in_ones(0xFF);
  return has_other_settings({std::addressof(value), in_zeros.get(), in_ones.get(), in_zeros.get(), sizeof(T)});
}

// Returns the size of the standard container whose iterators T returns, or 0.
template <class T>
consteval std::size_t size_of_storage() {
  const std::string_view name = spelling_of<decltype(std::declval<const T&>().begin())>();
  const bool is_string =
      name.find(">, std::vector<") == std::string_view::npos && name.find("*, std::vector<") == std::string_view::npos;
  return sizeof(void*) * (name.starts_with("__gnu_cxx::__normal_iterator") ? (is_string ? 4 : 3)
                          : name.starts_with("std::_Deque_")               ? 10
                          : name.starts_with("std::_List_")                ? 3
                          : name.starts_with("std::_Rb_tree_")             ? 6
                          : name.starts_with("std::__detail::_Node_")      ? 7
                                                                           : 0);
}

template <class T>
concept RingLike = requires(const T& ring) { static_cast<bool>(ring.full()); };

// Whether only a value can tell if a container of this type has settings other than its comparators.
template <class T>
concept MayHaveSettings =
    std::default_initializable<T> &&
    (RingLike<T> || (!LibraryClass<T> && std::is_void_v<LibraryBase<T>> && sizeof(T) != size_of_storage<T>()));

// Compares `value` with a default object, after refill(object) has given it the same elements.
template <class T, class Refill>
Settings compare_settings(const T& value, const Refill& refill) {
  const Trial trial;
  if (trial.is_nested()) return Settings::kSame;
  const Specimen<T> in_zeros(0);
  const T& fresh = *in_zeros.get();
  if constexpr (RingLike<T>) {
    if (fresh.full() && !(value.full() && value.begin() == value.end())) return Settings::kLost;
  }
  const bool is_empty = value.begin() == value.end();
  const Specimen<T> refilled(0);
  const T& arrived = *refilled.get();
  if (!is_empty && !refill(*refilled.get())) return Settings::kLost;
  // A capacity is a setting if it does not grow with the elements, unless they are kept in the object itself at first.
  if constexpr (requires { value.capacity() == fresh.capacity(); }) {
    if constexpr (RingLike<T> || !HasKnownIterators<T>) {
      const bool is_fixed = RingLike<T> || (!is_empty && !requires { typename T::allocator_type; });
      if (is_fixed && arrived.capacity() == fresh.capacity() && value.capacity() != fresh.capacity())
        return Settings::kLost;
    }
  }
  if constexpr (!LibraryClass<T>) {
    // Without elements, only a few bytes beside a known storage can be told from the traces of earlier elements.
    constexpr std::size_t kStorage = size_of_storage<T>();
    if (is_empty && !(SequenceLike<T> && kStorage != 0 && sizeof(T) < kStorage + 48)) return Settings::kSame;
    // A storage with its own iterators may keep such traces too, and so does an array within the object.
    bool is_doubtful = !HasKnownIterators<T>;
    if constexpr (std::is_lvalue_reference_v<decltype(*arrived.begin())>) {
      const std::less<const void*> before;
      const void* const first = is_empty ? nullptr : std::addressof(*arrived.begin());
      is_doubtful = is_doubtful || (!before(first, refilled.get()) && before(first, refilled.get() + 1));
    }
    constexpr bool kHasNoBuffers =
        SequenceLike<T> && kStorage != 0 && kStorage != sizeof(std::string) && sizeof(T) <= kStorage + 16;
    const Specimen<T> in_ones(0xFF);
    if (has_other_settings({std::addressof(value), in_zeros.get(), in_ones.get(), is_empty ? nullptr : refilled.get(),
                            sizeof(T), kHasNoBuffers})) {
      return is_doubtful ? Settings::kDoubtful : Settings::kLost;
    }
  }
  return Settings::kSame;
}

}  // namespace penstock::detail
