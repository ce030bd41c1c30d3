// The memory behind shared_bytes.hpp. Only shared_bytes.cpp and tests include this.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "proto/random.hpp"

namespace penstock::proto_values {

// Closes the descriptor in its destructor.
class Descriptor {
 public:
  explicit Descriptor(int number = -1) : number_(number) {}
  Descriptor(Descriptor&& other) noexcept : number_(std::exchange(other.number_, -1)) {}
  Descriptor& operator=(Descriptor&& other) noexcept {
    std::swap(number_, other.number_);
    return *this;
  }
  ~Descriptor();
  int number() const { return number_; }
  explicit operator bool() const { return number_ >= 0; }

 private:
  int number_;
};

// A mapped file.
class Mapping {
 public:
  // Returns an empty mapping if that fails.
  static Mapping create(int descriptor, std::size_t size, int protection);
  Mapping() = default;
  Mapping(Mapping&& other) noexcept : begin_(std::exchange(other.begin_, nullptr)), size_(other.size_) {}
  Mapping& operator=(Mapping&& other) noexcept {
    std::swap(begin_, other.begin_);
    std::swap(size_, other.size_);
    return *this;
  }
  ~Mapping();
  char* begin() const { return begin_; }
  std::size_t size() const { return size_; }
  explicit operator bool() const { return begin_ != nullptr; }

 private:
  char* begin_ = nullptr;
  std::size_t size_ = 0;
};

// The first bytes of a segment. They describe the value that it contains.
struct SegmentHead {
  std::atomic<std::uint64_t> use;    // random for each value, so that its name cannot be guessed
  std::atomic<std::uint64_t> begin;  // the position of the first byte
  std::atomic<std::uint64_t> size;   // of the value
};
static_assert(std::atomic<std::uint64_t>::is_always_lock_free);

// The position of the first value that needs no room before it.
inline constexpr std::size_t kHeadBytes = 64;

class Segment {
 public:
  // Returns null without memory or descriptors.
  static std::unique_ptr<Segment> create(std::size_t capacity);

  // Disables is_free(), to show that shared_bytes_stress finds the error.
  static inline bool ignore_readers = false;

  // Invalidates the name of the value. Readers that already have it can go on.
  void forget() { head().use = proto_random::number(); }
  // Returns whether the memory can be used for another value, because nobody reads the old one. Call forget() first.
  bool is_free() const;
  // Begins a value. Returns its first byte.
  char* place(std::size_t begin, std::size_t size);

  // The position of the value.
  std::size_t begin() const { return head().begin; }
  std::string name() const;
  int descriptor() const { return file_.number(); }
  std::size_t capacity() const { return memory_.size(); }

 private:
  Segment(Descriptor file, Mapping memory, std::string name)
      : file_(std::move(file)), memory_(std::move(memory)), name_(std::move(name)) {}
  SegmentHead& head() const { return *reinterpret_cast<SegmentHead*>(memory_.begin()); }

  const Descriptor file_;
  const Mapping memory_;
  const std::string name_;
};

}  // namespace penstock::proto_values
