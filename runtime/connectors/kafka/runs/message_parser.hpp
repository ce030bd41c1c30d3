// Lets workers read the runs of a from_kafka() source, in the blocks that client/blocks has for files.
#pragma once

#include <optional>
#include <string>

#include "penstock/detail/sources/file_source.hpp"
#include "runtime/connectors/kafka/runs/message_run.hpp"

namespace penstock::kafka {

// Returns the notes with which a worker's parser begins the run.
std::string notes_of(const MessageRun& run);

// This is the FileSetup::setup_from of the source. Its parser makes a KafkaMessage of each message.
std::optional<detail::FileSetup> setup_for_messages(Decoder& in);

}  // namespace penstock::kafka
