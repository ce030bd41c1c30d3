// Decoder reads untrusted encoded bytes. It checks every length against the remaining bytes, limits the nesting depth,
// and keeps the first error. Read functions return false on error, and all later reads fail too, so reads can be
// chained with &&. The bytes must outlive the decoder. Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "penstock/detail/export.hpp"

namespace penstock {

namespace detail {
struct DecodedObjects;
}

// The maximum nesting depth of containers, optionals, variants and pointers in one value.
inline constexpr int kMaxDecodeDepth = 500;

class PENSTOCK_EXPORT Decoder {
 public:
  // `owner` keeps the bytes alive, so that decoded values can refer to them. If it is null, they must copy them.
  explicit Decoder(std::string_view in, std::shared_ptr<const void> owner = nullptr)
      : at_(in.data()), left_(in.size()), owner_(std::move(owner)) {}

  // Reads any encodable value. Defined in codec.hpp.
  template <class T>
  bool read(T& out);

  // Copies the next `size` bytes to `to`.
  bool bytes(void* to, std::size_t size) {
    if (size > left_) return truncated(size);
    if (size != 0) std::memcpy(to, at_, size);
    skip(size);
    return true;
  }

  // Returns a view of the next `size` bytes.
  bool take(std::size_t size, std::string_view& out) {
    if (size > left_) return truncated(size);
    out = std::string_view(at_, size);
    skip(size);
    return true;
  }

  // Reads the length of a container whose elements take at least `min_size` encoded bytes each. `min_size` must not be
  // 0.
  bool length(std::size_t& out, std::size_t min_size) {
    std::uint64_t count = 0;
    return bytes(&count, sizeof count) && fits(count, out, min_size);
  }

  // Does the same for a length that has been read already.
  bool fits(std::uint64_t count, std::size_t& out, std::size_t min_size) {
    if (count > left_ / min_size) return too_long(count, min_size);
    out = static_cast<std::size_t>(count);
    return true;
  }

  // Reads an encoded string without copying it.
  bool view(std::string_view& out) {
    std::size_t size = 0;
    return length(size, 1) && take(size, out);
  }

  // Call it before decoding a value that may contain values of its own type, and leave() afterwards if it returned
  // true.
  bool enter() { return ++depth_ <= kMaxDecodeDepth || too_deep(); }
  void leave() { --depth_; }

  // Records the error if it is the first one. Always returns false.
  bool fail(std::string message);

  std::size_t left() const { return left_; }
  const std::shared_ptr<const void>& owner() const { return owner_; }

  // Returns the first error. If all bytes were read without one, returns an empty text.
  std::string error() const;
  bool has_read_all() const { return left_ == 0 && error_.empty(); }

 private:
  friend struct detail::DecodedObjects;

  void skip(std::size_t size) {
    at_ += size;
    left_ -= size;
  }
  // These record an error and return false.
  bool truncated(std::size_t need);
  bool too_long(std::uint64_t count, std::size_t min_size);
  bool too_deep();

  const char* at_;
  std::size_t left_;
  int depth_ = 0;
  std::shared_ptr<const void> owner_;
  std::string error_;
  std::shared_ptr<detail::DecodedObjects> objects_;  // null until the first std::shared_ptr
};

}  // namespace penstock
