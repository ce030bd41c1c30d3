// KafkaToken: the credentials for brokers that use SASL/OAUTHBEARER.
//
// Set the option oauth_token of from_kafka() or to_kafka() to a function that returns a fresh token. A source or sink has several
// clients. Each calls the function when it starts, and again after 80% of the token's life.
//
// Errors: if the function throws, or returns a token that has expired, the login counts as refused. The function is then called
// again after 10 s. The log reports a call that takes longer than 5 s.
//
// Thread safety: the function runs on threads of the connector, and possibly on several at the same time. It may block.
//
// Example:
//
//   const auto token = [] { return penstock::KafkaToken{read_token(), std::chrono::system_clock::now() + 1h}; };
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <string>

namespace penstock {

// A bearer token for Kafka.
struct KafkaToken {
  // The token itself, such as a JWT.
  std::string value;
  // The time at which the token expires.
  std::chrono::system_clock::time_point expires = {};
  // The name of the token's owner, which only the log of librdkafka shows. Default: empty.
  std::string principal = {};
  // SASL extensions, such as logicalCluster. Default: none.
  std::map<std::string, std::string> extensions = {};
};

// Returns a fresh token.
using KafkaTokenSource = std::function<KafkaToken()>;

}  // namespace penstock
