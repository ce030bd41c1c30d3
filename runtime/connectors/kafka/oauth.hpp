// Gives the clients of librdkafka their tokens for SASL/OAUTHBEARER, by calling the user's option oauth_token. Call
// ask_for_tokens() before a client is created, and serve_tokens() afterwards.
#pragma once

#include <librdkafka/rdkafka.h>

#include "penstock/connectors/kafka_token.hpp"

namespace penstock::kafka {

// Throws Error if the settings need a token that nothing provides, or do not use the one that `source` provides.
void check_token_source(const char* call, const rd_kafka_conf_t* conf, const KafkaTokenSource& source);

// Prepares the client that is created from `conf` for serve_tokens().
void ask_for_tokens(rd_kafka_conf_t* conf);
// Makes a thread of the client call `source` whenever it needs a token. So nothing has to poll the client.
void serve_tokens(const char* call, rd_kafka_t* client, KafkaTokenSource source);

}  // namespace penstock::kafka
