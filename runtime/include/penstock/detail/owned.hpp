// An owning pointer for members of classes in public headers. Each type of std::unique_ptr there would make the compiler
// instantiate about a hundred classes, for every source file of a program.
#pragma once

namespace penstock::detail {

// Behaves like std::unique_ptr<T>.
template <class T>
class Owned {
 public:
  Owned() = default;
  explicit Owned(T* object) : object_(object) {}
  Owned(Owned&& other) noexcept : object_(other.release()) {}
  Owned& operator=(Owned&& other) noexcept {
    reset(other.release());
    return *this;
  }
  ~Owned() { reset(); }

  void reset(T* object = nullptr) {
    static_assert(sizeof(T) > 0, "the type must be complete");
    T* const old = object_;
    object_ = object;
    delete old;
  }

  T* get() const { return object_; }
  T& operator*() const { return *object_; }
  T* operator->() const { return object_; }
  explicit operator bool() const { return object_ != nullptr; }

 private:
  T* release() {
    T* const object = object_;
    object_ = nullptr;
    return object;
  }

  T* object_ = nullptr;
};

}  // namespace penstock::detail
