// Array<T>: an immutable array of numbers that is not copied between processes on one machine.
//
// A function on a worker reads its arguments in the client's memory, and the client reads the result in the worker's.
// Copies of an Array refer to the same elements, which exist until the last copy is destroyed. On a local stream, only
// pointers are copied.
//
// make(n) allocates a new array where other processes can read it. Write its elements through writable() before you copy,
// send or return it. After that, writable() may throw.
//
// T can be any number type except bool and long double, or std::byte. In a struct, the Array should be the last member:
// otherwise it is copied once when it is sent. An Array is encoded like a std::vector.
//
// Errors: writable() throws Error if others may read the elements, because the Array was copied, sent or received.
//
// Thread safety: several threads can read the same elements.
//
// Example:
//
//   struct Image {
//     int width = 0, height = 0;
//     penstock::Array<std::uint8_t> pixels;
//   };
//
//   Image inverted(const Image& image) {
//     auto pixels = penstock::Array<std::uint8_t>::make(image.pixels.size());
//     std::ranges::transform(image.pixels, pixels.writable().begin(), [](std::uint8_t x) { return 255 - x; });
//     return {image.width, image.height, pixels};
//   }
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <new>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "penstock/detail/codec/encoding.hpp"
#include "penstock/size.hpp"

namespace penstock {

template <class T>
class Array {
  static_assert(detail::Raw<T>, "an Array has elements of a number type, such as float or std::uint8_t");

 public:
  using value_type = T;

  // Creates an empty array.
  Array() = default;
  // Takes over the elements of a vector without copying them.
  Array(std::vector<T> values) {  // NOLINT: implicit by design
    auto own = std::make_shared<std::vector<T>>(std::move(values));
    elements_ = *own;
    owner_ = std::move(own);
    writable_ = true;
  }
  Array(const Array&) = default;
  Array(Array&& other) noexcept { swap(other); }
  Array& operator=(Array other) noexcept {
    swap(other);
    return *this;
  }

  // Allocates n elements. Their values are unspecified until you write them.
  static Array make(Size n);

  // Returns the elements for writing. Throws Error if others may read them.
  std::span<T> writable() {
    const bool sent = memory_ && memory_->is_sent();
    if (!writable_ || sent || owner_.use_count() + memory_.use_count() > 1) detail::refuse_writing();
    return {const_cast<T*>(elements_.data()), elements_.size()};
  }

  const T* data() const { return elements_.data(); }
  std::size_t size() const { return elements_.size(); }
  bool empty() const { return elements_.empty(); }
  const T& operator[](std::size_t i) const { return elements_[i]; }
  auto begin() const { return elements_.begin(); }
  auto end() const { return elements_.end(); }

  friend bool operator==(const Array& a, const Array& b) { return std::equal(a.begin(), a.end(), b.begin(), b.end()); }

 private:
  void swap(Array& other) noexcept {
    std::swap(elements_, other.elements_);
    owner_.swap(other.owner_);
    memory_.swap(other.memory_);
    std::swap(writable_, other.writable_);
  }

  friend struct detail::Coder<Array, detail::Kind::kSharedArray>;

  std::span<const T> elements_;
  std::shared_ptr<void> owner_;     // null if `memory_` contains the elements
  detail::SharedMemoryPtr memory_;  // only of an array that make() has created
  bool writable_ = false;
};

template <class T>
Array<T> Array<T>::make(Size n) {
  const std::size_t count = n.at_least(0, "Array::make(): n");
  if (count > std::vector<T>().max_size()) throw std::bad_array_new_length();
  Array made;
  made.writable_ = true;
  if (detail::SharedMemoryPtr memory = detail::allocate_shared(count * sizeof(T))) {
    made.elements_ = {reinterpret_cast<const T*>(memory->begin()), count};
    made.memory_ = std::move(memory);
  } else {
    std::shared_ptr<T[]> own(new T[count]);
    made.elements_ = {own.get(), count};
    made.owner_ = std::move(own);
  }
  return made;
}

namespace detail {

template <class T>
struct Coder<Array<T>, Kind::kSharedArray> {
  using Parts = Types<T>;
  static constexpr std::size_t kMinSize = 8;

  static void encode(const Array<T>& value, std::string& out) {
    encode_length(value.size(), out);
    const std::string_view bytes(reinterpret_cast<const char*>(value.data()), value.size() * sizeof(T));
    if (!LargeRuns::note(bytes, out, value.memory_)) out.append(bytes);
  }
  static bool decode(Decoder& in, Array<T>& out) {
    std::size_t count = 0;
    std::string_view bytes;
    if (!in.length(count, sizeof(T)) || !in.take(count * sizeof(T), bytes)) return false;
    out = Array<T>();
    const auto* const first = reinterpret_cast<const T*>(bytes.data());
    if (in.owner() && reinterpret_cast<std::uintptr_t>(first) % alignof(T) == 0) {
      out.elements_ = {first, count};
      out.owner_ = std::const_pointer_cast<void>(in.owner());
    } else {
      std::vector<T> copy(count);
      if (count > 0) std::memcpy(copy.data(), bytes.data(), bytes.size());
      out = Array<T>(std::move(copy));
      out.writable_ = false;  // as if it referred to the encoded bytes
    }
    return true;
  }
  static void sign(Signature& out) { Coder<std::vector<T>>::sign(out); }
};

}  // namespace detail
}  // namespace penstock
