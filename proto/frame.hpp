// Encodes and decodes batches. Payloads, which are the inputs and values of tasks, are kept outside of the protobuf
// messages as absl::Cord.
//
// The encoding is exactly that of cluster.proto. But protobuf would copy each payload into a string and out of it again
// at every hop. Here a large payload is sent as a reference to the caller's bytes, and received as a reference to the
// bytes that gRPC read. So the scheduler forwards payloads without copying them.
#pragma once

#include <google/protobuf/message_lite.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/slice.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/cord.h"
#include "cluster.pb.h"

namespace penstock::proto_frame {

// Marks an item that could not be read.
inline void set_unreadable(v1::Failure& failure) {
  failure.set_kind(v1::FAILURE_BAD_ARGUMENTS);
  failure.set_text("the message with its outcome cannot be read");
}

// Which field of a batch contains the items, and which field of an item is its payload. fail() changes an item that
// could be read only in part, so that its task fails: no plan has the number 0.
template <class Batch>
struct Items;

template <>
struct Items<v1::ClientBatch> {
  static constexpr std::uint32_t kField = v1::ClientBatch::kSubmitsFieldNumber;
  static constexpr std::uint32_t kPayload = v1::Submit::kInputFieldNumber;
  static auto& of(v1::ClientBatch& batch) { return *batch.mutable_submits(); }
  static std::string& payload(v1::Submit& item) { return *item.mutable_input(); }
  static void fail(v1::Submit& item) { item.set_plan(0); }
};

template <>
struct Items<v1::ClientInbox> {
  static constexpr std::uint32_t kField = v1::ClientInbox::kOutcomesFieldNumber;
  static constexpr std::uint32_t kPayload = v1::Outcome::kValueFieldNumber;
  static auto& of(v1::ClientInbox& batch) { return *batch.mutable_outcomes(); }
  static std::string& payload(v1::Outcome& item) { return *item.mutable_value(); }
  static void fail(v1::Outcome& item) { set_unreadable(*item.mutable_failure()); }
};

template <>
struct Items<v1::WorkerBatch> {
  static constexpr std::uint32_t kField = v1::WorkerBatch::kDoneFieldNumber;
  static constexpr std::uint32_t kPayload = v1::TaskDone::kValueFieldNumber;
  static auto& of(v1::WorkerBatch& batch) { return *batch.mutable_done(); }
  static std::string& payload(v1::TaskDone& item) { return *item.mutable_value(); }
  static void fail(v1::TaskDone& item) { set_unreadable(*item.mutable_failure()); }
};

template <>
struct Items<v1::WorkerInbox> {
  static constexpr std::uint32_t kField = v1::WorkerInbox::kRunsFieldNumber;
  static constexpr std::uint32_t kPayload = v1::Run::kInputFieldNumber;
  static auto& of(v1::WorkerInbox& batch) { return *batch.mutable_runs(); }
  static std::string& payload(v1::Run& item) { return *item.mutable_input(); }
  static void fail(v1::Run& item) { item.set_plan(0); }
};

// payloads[i] belongs to item i of the batch. The payload field of that item is empty.
template <class Batch>
struct Frame {
  Batch batch;
  std::vector<absl::Cord> payloads;

  // Keeps the memory for the next use.
  void clear() {
    batch.Clear();
    payloads.clear();
  }
};

// The bytes of a message, in the parts in which they were made or read.
using Slices = std::vector<grpc::Slice>;

Slices slices_of(const grpc::ByteBuffer& buffer);
grpc::ByteBuffer buffer_of(Slices slices);

// Builds the bytes of a message. Copies small parts, and refers to large ones.
class FrameWriter {
 public:
  void add_message(const google::protobuf::MessageLite& message);
  // Adds the item as a field of the message.
  void add_item(std::uint32_t field, const google::protobuf::MessageLite& item, std::uint32_t payload_field,
                const absl::Cord& payload);
  // Adds a field that refers to a part of these bytes.
  void add_bytes(std::uint32_t field, const Slices& bytes, std::size_t offset, std::size_t size);
  Slices finish();

 private:
  void add_payload(const absl::Cord& payload);
  void seal();

  std::string open_;  // small parts that are being copied together
  Slices slices_;
};

// Parses a message that may contain anything.
class FrameReader {
 public:
  // Payloads keep these bytes alive.
  explicit FrameReader(Slices bytes);

  bool done() const { return left_ == 0; }
  // Reads the next field. Sets `is_item` if it is one of the items, and otherwise appends the field to rest(). Returns
  // false if there is no valid field, so that nothing more can be read.
  bool next(std::uint32_t item_field, bool& is_item);
  // Reads the item that next() has found. `inline_payload` must be the payload field of `message`. Returns false if
  // only a part of the item could be read; `message` then contains that part.
  bool read_item(std::uint32_t payload_field, google::protobuf::MessageLite& message, std::string& inline_payload,
                 absl::Cord& payload);
  // Instead of read_item(): appends the bytes of the item, and returns their number.
  std::size_t read_bytes(Slices& to);
  const std::string& rest() const { return rest_; }

 private:
  bool read_tag(std::uint64_t& tag);
  bool read_varint(std::uint64_t& value);
  bool read_length(std::size_t& length);
  bool parse_item(google::protobuf::MessageLite& message);
  bool read_fields(std::uint32_t payload_field, absl::Cord& payload);
  bool copy(std::size_t length, std::string& to);
  bool copy_field(std::uint64_t tag, std::string& to);
  bool refer(std::size_t length, absl::Cord& to);
  void advance(std::size_t length);
  std::size_t contiguous() const { return slices_[slice_].size() - offset_; }
  const char* here() const { return reinterpret_cast<const char*>(slices_[slice_].begin()) + offset_; }

  Slices slices_;
  std::size_t slice_ = 0;   // the index of the current slice
  std::size_t offset_ = 0;  // the position in that slice
  std::size_t left_ = 0;    // bytes that may still be read
  std::size_t item_ = 0;    // size of the item that next() has found
  std::string rest_;
  std::string fields_;  // of the current item, without the payload
};

// Adds those fields of a message that can be read, for a message that cannot be read as a whole.
void merge_readable(const std::string& fields, google::protobuf::MessageLite& message);

// Does not change the frame.
template <class Batch>
Slices encode_slices(Frame<Batch>& frame) {
  FrameWriter writer;
  // The encoding of a message is the sequence of its fields: here first all others, then the items.
  std::remove_reference_t<decltype(Items<Batch>::of(frame.batch))> items;
  items.Swap(&Items<Batch>::of(frame.batch));
  writer.add_message(frame.batch);
  for (int i = 0; i < items.size(); ++i) {
    writer.add_item(Items<Batch>::kField, items[i], Items<Batch>::kPayload,
                    frame.payloads[static_cast<std::size_t>(i)]);
  }
  items.Swap(&Items<Batch>::of(frame.batch));
  return writer.finish();
}

template <class Batch>
grpc::ByteBuffer encode(Frame<Batch>& frame) {
  return buffer_of(encode_slices(frame));
}

// Replaces the contents of the frame. An item that cannot be read becomes one that fails, and other unreadable fields
// are skipped, so that the rest of the batch counts. Returns false if the bytes are not a batch.
template <class Batch>
[[nodiscard]] bool decode(Slices bytes, Frame<Batch>& frame) {
  frame.clear();
  FrameReader reader(std::move(bytes));
  auto& items = Items<Batch>::of(frame.batch);
  while (!reader.done()) {
    bool is_item = false;
    if (!reader.next(Items<Batch>::kField, is_item)) return false;
    if (!is_item) continue;
    auto& item = *items.Add();
    if (!reader.read_item(Items<Batch>::kPayload, item, Items<Batch>::payload(item), frame.payloads.emplace_back())) {
      Items<Batch>::fail(item);
    }
  }
  if (!reader.rest().empty() && !frame.batch.MergeFromString(reader.rest())) {
    std::remove_reference_t<decltype(items)> read;
    read.Swap(&items);
    frame.batch.Clear();  // removes the fields that were merged before the error
    // Not through `items`: the message notes which lists were asked for since Clear(), and takes the others as empty.
    Items<Batch>::of(frame.batch).Swap(&read);
    merge_readable(reader.rest(), frame.batch);
  }
  return frame.payloads.size() == static_cast<std::size_t>(items.size());
}

template <class Batch>
[[nodiscard]] bool decode(const grpc::ByteBuffer& buffer, Frame<Batch>& frame) {
  return decode(slices_of(buffer), frame);
}

}  // namespace penstock::proto_frame
