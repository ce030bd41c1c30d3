#include "proto/frame.hpp"

#include <algorithm>
#include <memory>
#include <tuple>

namespace penstock::proto_frame {
namespace {

// Copies payloads up to this size. A reference costs an allocation and an entry in each system call, and keeps all of
// the memory alive that was read together with the payload.
constexpr std::size_t kMostCopied = 1024;

// The wire types of protobuf's encoding.
enum WireType : std::uint32_t { kVarint = 0, kFixed64 = 1, kDelimited = 2, kFixed32 = 5 };

constexpr std::uint64_t tag_of(std::uint32_t field) { return field << 3 | kDelimited; }

constexpr std::size_t varint_size(std::uint64_t value) {
  std::size_t size = 1;
  while (value >= 0x80) {
    value >>= 7;
    ++size;
  }
  return size;
}

void append_varint(std::uint64_t value, std::string& to) {
  while (value >= 0x80) {
    to.push_back(static_cast<char>(value | 0x80));
    value >>= 7;
  }
  to.push_back(static_cast<char>(value));
}

// Returns a slice of bytes that `owner` keeps alive.
template <class Owner>
grpc::Slice slice_of(const char* data, std::size_t size, std::unique_ptr<Owner> owner) {
  return {const_cast<char*>(data), size, [](void* kept) { delete static_cast<Owner*>(kept); }, owner.release()};
}

}  // namespace

Slices slices_of(const grpc::ByteBuffer& buffer) {
  Slices slices;
  if (!buffer.Dump(&slices).ok()) slices.clear();
  return slices;
}

grpc::ByteBuffer buffer_of(Slices slices) {
  if (slices.empty()) slices.emplace_back();  // an empty message needs a slice, too
  return {slices.data(), slices.size()};
}

// ---- writing ------------------------------------------------------------------------------------

void FrameWriter::add_message(const google::protobuf::MessageLite& message) {
  std::ignore = message.AppendToString(&open_);  // fails only above 2 GiB, and payloads are not part of it
}

void FrameWriter::add_item(std::uint32_t field, const google::protobuf::MessageLite& item, std::uint32_t payload_field,
                           const absl::Cord& payload) {
  const std::size_t fields = item.ByteSizeLong();
  std::size_t size = fields;
  if (!payload.empty()) {
    size += varint_size(tag_of(payload_field)) + varint_size(payload.size()) + payload.size();
  }
  append_varint(tag_of(field), open_);
  append_varint(size, open_);
  const std::size_t end = open_.size();
  open_.resize(end + fields);
  std::ignore = item.SerializeWithCachedSizesToArray(reinterpret_cast<std::uint8_t*>(open_.data() + end));
  if (payload.empty()) return;
  append_varint(tag_of(payload_field), open_);
  append_varint(payload.size(), open_);
  add_payload(payload);
}

void FrameWriter::add_bytes(std::uint32_t field, const Slices& bytes, std::size_t offset, std::size_t size) {
  append_varint(tag_of(field), open_);
  append_varint(size, open_);
  for (auto slice = bytes.begin(); size > 0; ++slice) {
    const std::size_t skipped = std::min(offset, slice->size());
    const std::size_t taken = std::min(size, slice->size() - skipped);
    offset -= skipped;
    size -= taken;
    if (taken <= kMostCopied) {
      open_.append(reinterpret_cast<const char*>(slice->begin()) + skipped, taken);
    } else {
      seal();
      slices_.push_back(slice->sub(skipped, skipped + taken));
    }
  }
}

void FrameWriter::add_payload(const absl::Cord& payload) {
  if (payload.size() <= kMostCopied) {
    for (const absl::string_view chunk : payload.Chunks()) open_.append(chunk.data(), chunk.size());
    return;
  }
  seal();
  for (const absl::string_view chunk : payload.Chunks()) {
    slices_.push_back(slice_of(chunk.data(), chunk.size(), std::make_unique<absl::Cord>(payload)));
  }
}

void FrameWriter::seal() {
  if (open_.empty()) return;
  auto bytes = std::make_unique<std::string>(std::move(open_));
  open_.clear();
  const char* const data = bytes->data();
  const std::size_t size = bytes->size();
  slices_.push_back(slice_of(data, size, std::move(bytes)));
}

Slices FrameWriter::finish() {
  seal();
  return std::move(slices_);
}

// ---- reading ------------------------------------------------------------------------------------

FrameReader::FrameReader(Slices bytes) : slices_(std::move(bytes)) {
  std::erase_if(slices_, [](const grpc::Slice& slice) { return slice.size() == 0; });
  for (const grpc::Slice& slice : slices_) left_ += slice.size();
}

void FrameReader::advance(std::size_t length) {
  offset_ += length;
  left_ -= length;
  if (offset_ == slices_[slice_].size()) {
    ++slice_;
    offset_ = 0;
  }
}

// Protobuf uses only 32 bits of a tag, so it would read a longer one as a different field.
bool FrameReader::read_tag(std::uint64_t& tag) { return read_varint(tag) && tag <= 0xffffffffu; }

bool FrameReader::read_varint(std::uint64_t& value) {
  value = 0;
  for (unsigned shift = 0; shift < 64; shift += 7) {
    if (left_ == 0) return false;
    const auto byte = static_cast<unsigned char>(*here());
    advance(1);
    value |= std::uint64_t{byte & 0x7fu} << shift;
    if (byte < 0x80) return true;
  }
  return false;
}

bool FrameReader::read_length(std::size_t& length) {
  std::uint64_t value = 0;
  if (!read_varint(value) || value > left_) return false;
  length = static_cast<std::size_t>(value);
  return true;
}

bool FrameReader::copy(std::size_t length, std::string& to) {
  if (length > left_) return false;
  while (length > 0) {
    const std::size_t piece = std::min(length, contiguous());
    to.append(here(), piece);
    advance(piece);
    length -= piece;
  }
  return true;
}

// Copies one field, including its tag.
bool FrameReader::copy_field(std::uint64_t tag, std::string& to) {
  append_varint(tag, to);
  std::uint64_t value = 0;
  std::size_t length = 0;
  switch (tag & 7) {
    case kVarint:
      if (!read_varint(value)) return false;
      append_varint(value, to);
      return true;
    case kFixed64:
      return copy(8, to);
    case kFixed32:
      return copy(4, to);
    case kDelimited:
      if (!read_length(length)) return false;
      append_varint(length, to);
      return copy(length, to);
    default:
      return false;  // groups are not used
  }
}

bool FrameReader::refer(std::size_t length, absl::Cord& to) {
  if (length > left_) return false;
  const bool copied = length <= kMostCopied;
  while (length > 0) {
    const std::size_t piece = std::min(length, contiguous());
    const absl::string_view bytes(here(), piece);
    // A slice of a few bytes contains them itself, so they must be copied.
    if (copied || piece <= kMostCopied) {
      to.Append(bytes);
    } else {
      to.Append(absl::MakeCordFromExternal(bytes, [kept = slices_[slice_]] {}));
    }
    advance(piece);
    length -= piece;
  }
  return true;
}

bool FrameReader::next(std::uint32_t item_field, bool& is_item) {
  std::uint64_t tag = 0;
  if (!read_tag(tag)) return false;
  is_item = tag == tag_of(item_field);
  return is_item ? read_length(item_) : copy_field(tag, rest_);
}

bool FrameReader::read_item(std::uint32_t payload_field, google::protobuf::MessageLite& message,
                            std::string& inline_payload, absl::Cord& payload) {
  if (item_ == 0) return true;
  if (item_ <= kMostCopied && parse_item(message)) {
    payload = absl::Cord(inline_payload);
    inline_payload.clear();
    return true;
  }
  const std::size_t behind = left_ - item_;
  left_ = item_;  // so that no field extends beyond the item
  fields_.clear();
  const bool readable = read_fields(payload_field, payload) && message.ParseFromString(fields_);
  while (left_ > 0) advance(std::min(left_, contiguous()));
  left_ = behind;
  if (readable) return true;
  message.Clear();
  payload.Clear();
  merge_readable(fields_, message);
  return false;
}

// Parses the whole item with protobuf. After a failure, the position is unchanged. An item that spans several slices
// goes to protobuf too, because protobuf accepts more than read_fields() does.
bool FrameReader::parse_item(google::protobuf::MessageLite& message) {
  if (item_ <= contiguous()) {
    if (!message.ParseFromArray(here(), static_cast<int>(item_))) return false;
    advance(item_);
    return true;
  }
  const std::tuple before(slice_, offset_, left_);
  fields_.clear();
  if (copy(item_, fields_) && message.ParseFromString(fields_)) return true;
  std::tie(slice_, offset_, left_) = before;
  return false;
}

std::size_t FrameReader::read_bytes(Slices& to) {
  for (std::size_t length = item_; length > 0;) {
    const std::size_t piece = std::min(length, contiguous());
    to.push_back(slices_[slice_].sub(offset_, offset_ + piece));
    advance(piece);
    length -= piece;
  }
  return item_;
}

bool FrameReader::read_fields(std::uint32_t payload_field, absl::Cord& payload) {
  while (left_ > 0) {
    std::uint64_t tag = 0;
    if (!read_tag(tag)) return false;
    if (tag != tag_of(payload_field)) {
      if (!copy_field(tag, fields_)) return false;
      continue;
    }
    payload.Clear();
    std::size_t length = 0;
    if (!read_length(length) || !refer(length, payload)) return false;
  }
  return true;
}

void merge_readable(const std::string& fields, google::protobuf::MessageLite& message) {
  constexpr std::uint32_t kNoField = 0;
  FrameReader reader({grpc::Slice(fields)});
  bool is_item = false;
  std::size_t begin = 0;
  while (!reader.done() && reader.next(kNoField, is_item) && !is_item) {
    const std::unique_ptr<google::protobuf::MessageLite> one(message.New());
    if (one->ParseFromString(reader.rest().substr(begin))) message.CheckTypeAndMergeFrom(*one);
    begin = reader.rest().size();
  }
}

}  // namespace penstock::proto_frame
