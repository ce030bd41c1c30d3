// A shared pointer of the size of one pointer, for objects of which there are many. The objects contain their reference
// count.
#pragma once

#include <atomic>
#include <cstdint>
#include <utility>

namespace penstock::detail {

// The base class of objects that Shared points to. Create them with new.
class Counted {
 public:
  Counted() = default;
  Counted(const Counted&) = delete;
  Counted& operator=(const Counted&) = delete;

 protected:
  ~Counted() = default;

 private:
  template <class T>
  friend class Shared;
  std::atomic<std::uint32_t> owners_{0};
};

// Like std::shared_ptr, with the same thread safety, but without weak pointers.
template <class T>
class Shared {
 public:
  Shared() = default;
  // Adds an owner to a new or existing object.
  explicit Shared(T* object) : object_(object) {
    if (object_ != nullptr) object_->owners_.fetch_add(1, std::memory_order_relaxed);
  }
  Shared(const Shared& other) : Shared(other.object_) {}
  Shared(Shared&& other) noexcept : object_(std::exchange(other.object_, nullptr)) {}
  Shared& operator=(Shared other) noexcept {
    std::swap(object_, other.object_);
    return *this;
  }
  ~Shared() {
    if (object_ != nullptr && object_->owners_.fetch_sub(1, std::memory_order_acq_rel) == 1) destroy(object_);
  }

  // These two transfer ownership to and from a plain pointer, for use with std::atomic.
  T* release() { return std::exchange(object_, nullptr); }
  static Shared adopt(T* object) {
    Shared adopted;
    adopted.object_ = object;
    return adopted;
  }

  T* get() const { return object_; }
  T& operator*() const { return *object_; }
  T* operator->() const { return object_; }
  explicit operator bool() const { return object_ != nullptr; }

 private:
  [[gnu::noinline]] static void destroy(T* object) noexcept { delete object; }

  T* object_ = nullptr;
};

}  // namespace penstock::detail
