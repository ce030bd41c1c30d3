// Messages of the protocol as bytes, for the targets that read them.
#pragma once

#include <google/protobuf/text_format.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "proto/batch.hpp"
#include "proto/frame.hpp"
#include "tests/fuzz/target.hpp"
#include "tests/support/protocol.hpp"

namespace penstock::fuzz {

// gRPC delivers a message in slices of any size.
inline grpc::ByteBuffer buffer_of(std::string_view bytes, std::size_t slice_bytes = 1 << 20) {
  std::vector<grpc::Slice> slices(1);
  for (const std::string_view piece : pieces_of(bytes, slice_bytes)) slices.emplace_back(piece.data(), piece.size());
  return {slices.data(), slices.size()};
}

template <class Batch>
std::string encoded(proto_frame::Frame<Batch>& frame) {
  std::vector<grpc::Slice> slices;
  PENSTOCK_CHECK(proto_frame::encode(frame).Dump(&slices).ok());
  std::string bytes;
  for (const grpc::Slice& slice : slices) bytes.append(slice.begin(), slice.end());
  return bytes;
}

// Reads the text format of protobuf.
template <class Message>
Message message(const std::string& text) {
  Message result;
  const auto parsed = protocol::reflected(result);
  PENSTOCK_CHECK(google::protobuf::TextFormat::ParseFromString(text, parsed.get()));
  PENSTOCK_CHECK(result.ParseFromString(parsed->SerializeAsString()));
  return result;
}

// Encodes a batch as a connection does.
template <class Batch>
std::string batch_bytes(const std::string& text) {
  using Items = proto_frame::Items<Batch>;
  proto_frame::Frame<Batch> frame{message<Batch>(text), {}};
  for (auto& item : Items::of(frame.batch)) frame.payloads.emplace_back(std::exchange(Items::payload(item), {}));
  return encoded(frame);
}

// Returns bytes as a string of the text format.
inline std::string literal(std::string_view bytes) {
  std::string text = "'";
  for (const unsigned char byte : bytes)
    text += {'\\', 'x', "0123456789abcdef"[byte / 16], "0123456789abcdef"[byte % 16]};
  return text + "'";
}

// The same for a message that is stored in a field of bytes.
template <class Message>
std::string nested(const std::string& text) {
  return literal(message<Message>(text).SerializeAsString());
}

inline std::string task_batch(const std::vector<std::string_view>& inputs) {
  std::string bytes(proto_batch::batch_size(inputs), '\0');
  proto_batch::write_batch(bytes.data(), inputs);
  return bytes;
}

inline std::string task_batch_result(const std::vector<proto_batch::Item>& items) {
  std::string bytes;
  for (const proto_batch::Item& item : items) {
    proto_batch::append_head(item, bytes);
    bytes += item.bytes;
  }
  return bytes;
}

}  // namespace penstock::fuzz
