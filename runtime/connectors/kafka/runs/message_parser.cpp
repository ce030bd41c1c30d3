// The parser of a run on a worker. The line of a message is the distance of its offset from the first one of the run.
#include "runtime/connectors/kafka/runs/message_parser.hpp"

#include <memory>

#include "penstock/codec.hpp"
#include "runtime/sources/text/file_parser.hpp"

namespace penstock::kafka {
namespace {

struct RunStart {
  PartitionKey partition;
  std::int64_t offset = 0;
};

// Gets whole messages in each append(). It reads only blocks, so it has no position that another parser could take over.
class MessageParser final : public detail::FileParser {
 public:
  void resume(std::string_view notes) override {
    if (!detail::decode_error(notes, start_).empty()) throw Error("the notes of a run of Kafka messages are invalid");
  }
  void append(std::string_view bytes) override {
    bytes_ = std::string(unread_).append(bytes);
    unread_ = bytes_;
    read_ahead();
  }
  void end() override {}

  bool next(void* element) override {
    if (unread_.empty()) return false;
    record_line_ = next_line_;
    if (element != nullptr) copy_message(start_.partition, next_, *static_cast<KafkaMessage*>(element));
    unread_ = after_next_;
    ++next_line_;
    read_ahead();
    return true;
  }
  std::uint64_t next_line() const override { return next_line_; }
  Progress progress() override { return {unread_.size(), next_line_, 0}; }

  std::optional<Place> place() const override { return std::nullopt; }
  std::optional<BlockStart> block_start() override { return std::nullopt; }
  void pass_over(std::uint64_t /*bytes*/, std::uint64_t /*lines*/) override {}

 private:
  // The offsets may have gaps, so only the next message tells its line.
  void read_ahead() {
    if (unread_.empty()) return;
    after_next_ = unread_;
    next_ = read_message(after_next_);
    next_line_ = static_cast<std::uint64_t>(next_.offset - start_.offset);
  }

  RunStart start_;
  std::string bytes_;
  std::string_view unread_;  // It begins with the message `next_`.
  std::string_view after_next_;
  MessageView next_;
  std::uint64_t next_line_ = 0;
};

}  // namespace

std::string notes_of(const MessageRun& run) {
  std::string notes;
  encode(RunStart{run.partition(), run.front().offset}, notes);
  return notes;
}

std::optional<detail::FileSetup> setup_for_messages(Decoder& /*in*/) {
  const auto parser_for = [](const std::string& /*file*/) { return std::make_unique<MessageParser>(); };
  return detail::FileSetup{.kind = "from_kafka", .path = {}, .make_parser = {}, .parser_for = parser_for};
}

}  // namespace penstock::kafka
