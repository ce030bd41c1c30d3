// Short tasks travel in batches: a TaskBatch has the inputs of many tasks, and a TaskBatchResult has an *item* with the
// result of each (cluster.proto). Protobuf would allocate an object and a string for each of them, which costs more
// than a short task. So the client and the worker write and read these two messages with the code here.
//
// The bytes are ordinary protobuf: each field has a tag, its length with 7 bits in each byte, and its content. An input
// is field 1 of the batch. An item is field 1 of the result, and has either a value as its own field 1, or a failure as
// field 2.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <string>
#include <string_view>

namespace penstock::proto_batch {

inline constexpr char kFirstField = 1 << 3 | 2;  // the tags of fields with a length
inline constexpr char kSecondField = 2 << 3 | 2;

// The size of a field with so many bytes, including its tag and length.
inline std::size_t field_size(std::size_t bytes) {
  std::size_t size = 2 + bytes;
  for (; bytes >= 0x80; bytes >>= 7) ++size;
  return size;
}

// Writes the tag and the length of a field, and returns their end.
inline char* write_head(char* to, char tag, std::size_t bytes) {
  *to++ = tag;
  for (; bytes >= 0x80; bytes >>= 7) *to++ = static_cast<char>(bytes | 0x80);
  *to++ = static_cast<char>(bytes);
  return to;
}

// batch_size() returns the size of a TaskBatch with these inputs, and write_batch() writes it.
inline std::size_t batch_size(std::span<const std::string_view> inputs) {
  std::size_t size = 0;
  for (const std::string_view input : inputs) size += field_size(input.size());
  return size;
}
inline void write_batch(char* to, std::span<const std::string_view> inputs) {
  for (const std::string_view input : inputs) {
    to = write_head(to, kFirstField, input.size());
    if (!input.empty()) std::memcpy(to, input.data(), input.size());
    to += input.size();
  }
}

// The result of one task: its value, or a serialised Failure.
struct Item {
  std::string_view bytes;
  bool failed = false;
};

// This is enough for the two tags and two lengths before the bytes of an item.
inline constexpr std::size_t kLongestItemHead = 24;

// Writes the bytes that come before those of the item, and returns their end.
inline char* write_head(char* to, const Item& item) {
  char* const inner = write_head(to, kFirstField, field_size(item.bytes.size()));
  return write_head(inner, item.failed ? kSecondField : kFirstField, item.bytes.size());
}
inline void append_head(const Item& item, std::string& results) {
  std::array<char, kLongestItemHead> head{};
  results.append(head.data(), write_head(head.data(), item));
}

// Reads the inputs of a TaskBatch or the items of a TaskBatchResult, without copying them. The bytes may contain
// anything. The functions return false at the end, and if the bytes are invalid.
class Reader {
 public:
  explicit Reader(std::string_view bytes) : left_(bytes) {}

  // Whether all bytes were read and were valid.
  bool done() const { return left_.empty() && valid_; }

  // Reads the next input. If there is none, stop() notes whether the bytes have ended or are invalid.
  bool next(std::string_view& input) { return field(input) == kFirstField || stop(); }

  // Reads the next item. A failure takes precedence over a value, and unknown fields with a length are skipped.
  bool next(Item& item) {
    std::string_view fields;
    if (!next(fields)) return false;
    item = {};
    Reader inner(fields);
    while (!inner.left_.empty()) {
      std::string_view bytes;
      const char tag = inner.field(bytes);
      if (tag == 0) return valid_ = false;
      if (tag == kSecondField || (tag == kFirstField && !item.failed)) item = {bytes, tag == kSecondField};
    }
    return true;
  }

  // The number of inputs or items that follow, up to `most`.
  std::size_t count(std::size_t most) const {
    Reader ahead = *this;
    std::size_t found = 0;
    for (std::string_view bytes; found < most && ahead.next(bytes);) ++found;
    return found;
  }

 private:
  // Returns the tag, or 0 if no field with a length follows.
  char field(std::string_view& bytes) {
    at_end_ = left_.empty();
    // The tag must fit into one byte, and its lowest three bits must be 2, which is protobuf's type for a length.
    if (at_end_ || (left_[0] & 0x87) != 2) return 0;
    std::uint64_t length = 0;
    for (std::size_t at = 1; at < left_.size() && at < 10; ++at) {
      const auto byte = static_cast<unsigned char>(left_[at]);
      length |= std::uint64_t{byte & 0x7FU} << (7 * (at - 1));
      if (byte >= 0x80) continue;
      if (length > left_.size() - at - 1) return 0;
      const char tag = left_[0];
      bytes = left_.substr(at + 1, length);
      left_.remove_prefix(at + 1 + length);
      return tag;
    }
    return 0;
  }
  bool stop() {
    valid_ = valid_ && at_end_;
    return false;
  }

  std::string_view left_;
  bool at_end_ = false;
  bool valid_ = true;
};

}  // namespace penstock::proto_batch
