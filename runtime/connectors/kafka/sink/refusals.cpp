#include "runtime/connectors/kafka/sink/refusals.hpp"

#include <chrono>
#include <string>

#include "runtime/connectors/kafka/inspection/lookups.hpp"
#include "runtime/connectors/kafka/sink/records.hpp"

namespace penstock::kafka {

std::exception_ptr Refusals::error_for(rd_kafka_t* client, const detail::KafkaPayload& record,
                                       rd_kafka_resp_err_t error) {
  constexpr std::uint64_t kSuspiciouslyMany = 10;
  const bool lacks_key = !record.key && is_of_contents(error) && is_compacted(client);
  const std::string reason = text_of(error) + (lacks_key ? ". The topic is compacted, so each record needs a key" : "");
  const std::string text = "to_kafka(\"" + setup_.topic + "\"): " + reason;
  // A stream of std::string has no keys, so all of its records would fail. They wait instead, as in an outage.
  if (lacks_key && !record.can_have_key)
    return std::make_exception_ptr(
        Unavailable(text + ". Write KafkaRecord instead of std::string, or change cleanup.policy"));
  if (++count_ == kSuspiciouslyMany) {
    detail::notice(setup_.options.reconnect, "to_kafka()",
                   std::to_string(count_) + " elements for the topic " + setup_.topic + " were refused (" + reason +
                       "). If they are right, check the topic's partitions, max.message.bytes, cleanup.policy and "
                       "limits for timestamps");
  }
  return std::make_exception_ptr(Error(text));
}

bool Refusals::is_compacted(rd_kafka_t* client) {
  const TimePoint now = std::chrono::steady_clock::now();
  if (now < known_until_) return is_compacted_;
  known_until_ = now + std::chrono::seconds{30};
  Settings settings = ask_for_settings(client, setup_.topic, std::chrono::seconds{1});
  if (!settings.empty()) is_compacted_ = settings["cleanup.policy"].find("compact") != std::string::npos;
  return is_compacted_;
}

}  // namespace penstock::kafka
