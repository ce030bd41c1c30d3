// Counts the messages of a run when they enter the stream, and gives them their stamps.
#include "runtime/connectors/kafka/runs/taken_run.hpp"

#include "runtime/connectors/kafka/consumer.hpp"
#include "runtime/connectors/kafka/runs/message_parser.hpp"
#include "runtime/graph/errors/origins.hpp"

namespace penstock::kafka {

TakenRun::TakenRun(Consumer& consumer, MessageRun messages, Lookups lookups)
    : consumer_(consumer),
      messages_(std::move(messages)),
      lookups_(std::move(lookups)),
      first_offset_(messages_.front().offset) {}

TakenRun::~TakenRun() { consumer_.note_gone(messages_.size()); }

std::string TakenRun::notes() const { return notes_of(messages_); }

bool TakenRun::is_revoked() const {
  consumer_.throw_if_failed();
  return lookups_.tracked && lookups_.tracked->is_revoked();
}

detail::Stamp TakenRun::take(void* record) {
  const MessageView message = messages_.pop();
  copy_message(messages_.partition(), message, *static_cast<KafkaMessage*>(record));
  return count_as_emitted(1, message.offset, message.offset);
}

detail::Stamp TakenRun::pass_over(std::size_t records) {
  const std::int64_t first = messages_.front().offset;
  return count_as_emitted(records, first, messages_.skip(records));
}

Token TakenRun::take_all(std::vector<KafkaMessage>& batch) {
  for (std::string_view bytes = messages_.bytes(); !bytes.empty();)
    copy_message(messages_.partition(), read_message(bytes), batch.emplace_back());
  return pass_over(size()).token;
}

detail::Stamp TakenRun::count_as_emitted(std::size_t messages, std::int64_t first, std::int64_t last) {
  if (lookups_.saved != nullptr) lookups_.saved->emitted(messages, last);
  consumer_.note_gone(messages);
  if (messages_.size() == 0) consumer_.note_emitted_run(messages_.partition(), lookups_.lead);
  const detail::OriginId origin = lookups_.origin + static_cast<std::uint64_t>(first - first_offset_);
  return {
      lookups_.saved != nullptr ? consumer_.token_of_row(*lookups_.saved, first) : lookups_.tracked->emit(first, last),
      detail::kUntimed, detail::with_partition(origin, lookups_.partition)};
}

}  // namespace penstock::kafka
