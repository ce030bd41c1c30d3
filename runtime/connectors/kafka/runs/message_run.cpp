// Packs each message as a MessageHead, followed by its key, its value and its headers. Only processes of one build exchange
// these bytes.
#include "runtime/connectors/kafka/runs/message_run.hpp"

#include <cstring>

#include "penstock/error.hpp"

namespace penstock::kafka {
namespace {

// Compaction leaves gaps in the offsets. Each offset within a run costs the memory of a token, so a wide gap ends the run.
constexpr std::int64_t kWidestGap = 16;
constexpr std::size_t kMostBytesOfRun = std::size_t{1} << 20;

// This is the size of a text, or -1 for null.
using TextSize = std::int32_t;

struct MessageHead {
  std::int64_t offset;
  std::chrono::system_clock::rep timestamp;
  TextSize key;
  TextSize value;
  std::uint64_t headers;
};
struct HeaderHead {
  TextSize name;
  TextSize value;
};

TextSize size_of_text(std::optional<std::string_view> text) { return text ? static_cast<TextSize>(text->size()) : -1; }

std::string_view take_bytes(std::string_view& bytes, std::size_t size) {
  if (size > bytes.size()) throw Error("a run of Kafka messages is cut off");
  const std::string_view taken(bytes.data(), size);
  bytes.remove_prefix(size);
  return taken;
}

std::optional<std::string_view> take_text(std::string_view& bytes, TextSize size) {
  return size >= 0 ? std::optional(take_bytes(bytes, static_cast<std::size_t>(size))) : std::nullopt;
}

template <class Head>
Head take_head(std::string_view& bytes) {
  Head head{};
  std::memcpy(&head, take_bytes(bytes, sizeof head).data(), sizeof head);
  return head;
}

template <class Head>
void append_head(const Head& head, std::string& bytes) {
  bytes.append(reinterpret_cast<const char*>(&head), sizeof head);
}

// A node may keep the string, so it must not inherit the memory of a much longer text.
void overwrite(std::string& to, std::string_view text) {
  constexpr std::size_t kSpareBytes = 256;
  if (to.capacity() > 2 * text.size() + kSpareBytes || to.capacity() < text.size()) {
    std::string(text).swap(to);
  } else {
    to.assign(text);
  }
}

void overwrite(std::optional<std::string>& to, std::optional<std::string_view> text) {
  if (!text) return to.reset();
  overwrite(to ? *to : to.emplace(), *text);
}

}  // namespace

void append_header(std::string_view name, std::optional<std::string_view> value, std::string& headers) {
  append_head(HeaderHead{size_of_text(name), size_of_text(value)}, headers);
  headers.append(name).append(value.value_or(""));
}

MessageView read_message(std::string_view& bytes) {
  using Clock = std::chrono::system_clock;
  const auto head = take_head<MessageHead>(bytes);
  return {.offset = head.offset,
          .timestamp = Clock::time_point(Clock::duration(head.timestamp)),
          .key = take_text(bytes, head.key),
          .value = take_text(bytes, head.value),
          .headers = take_bytes(bytes, head.headers)};
}

void copy_message(const PartitionKey& partition, const MessageView& from, KafkaMessage& to) {
  to.topic = partition.first;
  to.partition = partition.second;
  to.offset = from.offset;
  to.timestamp = from.timestamp;
  overwrite(to.key, from.key);
  overwrite(to.value, from.value.value_or(""));
  to.tombstone = !from.value;
  to.headers.clear();
  for (std::string_view headers = from.headers; !headers.empty();) {
    const auto head = take_head<HeaderHead>(headers);
    KafkaHeader& header = to.headers.emplace_back();
    header.name = take_text(headers, head.name).value_or("");
    overwrite(header.value, take_text(headers, head.value));
  }
}

bool MessageRun::can_take(std::int64_t offset) const {
  return offset > last_offset_ && offset - last_offset_ <= kWidestGap && offset - first_offset_ < kLongest &&
         bytes_.size() < kMostBytesOfRun;
}

void MessageRun::append(const MessageView& message) {
  if (bytes_.empty()) first_offset_ = message.offset;
  last_offset_ = message.offset;
  last_ = bytes_.size();
  ++size_;
  append_head(MessageHead{message.offset, message.timestamp.time_since_epoch().count(), size_of_text(message.key),
                          size_of_text(message.value), message.headers.size()},
              bytes_);
  if (message.key) bytes_ += *message.key;
  if (message.value) bytes_ += *message.value;
  if (!message.headers.empty()) bytes_ += message.headers;
}

MessageView MessageRun::front() const {
  std::string_view rest = bytes();
  return read_message(rest);
}

MessageView MessageRun::back() const {
  std::string_view rest = std::string_view(bytes_).substr(last_);
  return read_message(rest);
}

MessageView MessageRun::pop() {
  std::string_view rest = bytes();
  const MessageView message = read_message(rest);
  begin_ = bytes_.size() - rest.size();
  --size_;
  return message;
}

std::int64_t MessageRun::skip(std::size_t messages) {
  if (messages == size_) {
    begin_ = bytes_.size();
    size_ = 0;
    return last_offset_;
  }
  for (; messages > 1; --messages) pop();
  return pop().offset;
}

MessageRun MessageRun::split(std::size_t messages) {
  MessageRun first(partition_);
  const std::size_t begin = begin_;
  first.size_ = messages;
  first.first_offset_ = front().offset;
  if (messages > 1) skip(messages - 1);
  first.last_ = begin_ - begin;
  first.last_offset_ = pop().offset;
  first.bytes_.assign(bytes_, begin, begin_ - begin);
  return first;
}

}  // namespace penstock::kafka
