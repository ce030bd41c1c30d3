// Gives the clients of librdkafka their tokens for SASL/OAUTHBEARER, by calling the user's option oauth_token. Call
// ask_for_tokens() before a client is created, and serve_tokens() afterwards.
#pragma once

#include <librdkafka/rdkafka.h>

#include <memory>
#include <utility>

#include "penstock/connectors/kafka_token.hpp"
#include "runtime/connectors/while_graph_lasts.hpp"

namespace penstock::kafka {

// Throws Error if the settings need a token that nothing provides, or do not use the one that `source` provides.
void check_token_source(const char* call, const rd_kafka_conf_t* conf, const KafkaTokenSource& source);

// Prepares the client that is created from `conf` for serve_tokens().
void ask_for_tokens(rd_kafka_conf_t* conf);
// Makes a thread of the client call `source` whenever it needs a token. So nothing has to poll the client.
void serve_tokens(const char* call, rd_kafka_t* client, KafkaTokenSource source);

// Returns a function that calls `source` while the graph lasts, and throws Error afterwards.
KafkaTokenSource while_graph_lasts(const detail::Shared<detail::Graph>& graph, KafkaTokenSource source);

// Returns a copy of the setup of a source or sink whose callbacks end with the graph. Clients may outlive the graph,
// because some are destroyed in the background.
template <class Setup>
std::shared_ptr<const Setup> setup_in(const detail::Shared<detail::Graph>& graph, Setup setup) {
  setup.options.reconnect = connectors::while_graph_lasts(graph, std::move(setup.options.reconnect));
  setup.options.oauth_token = while_graph_lasts(graph, std::move(setup.options.oauth_token));
  return std::make_shared<const Setup>(std::move(setup));
}

}  // namespace penstock::kafka
