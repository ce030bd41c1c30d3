// Supplies the tokens with which Kafka clients log in through SASL/OAUTHBEARER. librdkafka calls back whenever a client
// needs a token, and this file forwards that call to the user's function oauth_token.
#include "runtime/connectors/kafka/oauth.hpp"

#include <strings.h>

#include <array>
#include <chrono>
#include <future>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "penstock/detail/mutex.hpp"
#include "penstock/error.hpp"
#include "penstock/log.hpp"
#include "runtime/connectors/kafka/configuration.hpp"

namespace penstock::kafka {
namespace {

constexpr const char* kTokenInterceptor = "penstock-oauth";  // the name of our hooks in librdkafka
// A call of the user's function that takes longer than this causes a warning.
constexpr std::chrono::seconds kSlowTokenCall{5};

// The user's function for tokens, and the name of the call that got it, which begins messages.
struct TokenSupply {
  const char* call = "";
  KafkaTokenSource source;
};

// Maps each client to its function for tokens, because the opaque pointer of a client has another use. The one instance
// is never destroyed, because clients may end on detached threads.
struct TokenSupplies {
  detail::Mutex mutex;
  std::map<const rd_kafka_t*, TokenSupply> all PENSTOCK_GUARDED_BY(mutex);
};

TokenSupplies& token_supplies() {
  static auto* const supplies = new TokenSupplies;
  return *supplies;
}

bool setting_is(const rd_kafka_conf_t* conf, const char* key, const char* wanted) {
  std::array<char, 32> text{};
  std::size_t size = text.size();
  return rd_kafka_conf_get(conf, key, text.data(), &size) == RD_KAFKA_CONF_OK && ::strcasecmp(text.data(), wanted) == 0;
}

// Calls the user's function on a further thread, so that this one can warn if the call takes long.
KafkaToken fetch_token(const TokenSupply& supply) {
  std::future<KafkaToken> token = std::async(std::launch::async, supply.source);
  if (token.wait_for(kSlowTokenCall) == std::future_status::timeout) {
    detail::log(LogLevel::kWarning, "kafka",
                std::string(supply.call) + ": the login waits for oauth_token, which has not returned after " +
                    std::to_string(kSlowTokenCall.count()) + " s");
  }
  return token.get();
}

// Returns why librdkafka refuses the token, or an empty text.
std::string set_token(rd_kafka_t* client, const KafkaToken& token) {
  std::vector<const char*> extensions;
  for (const auto& [key, value] : token.extensions) extensions.insert(extensions.end(), {key.c_str(), value.c_str()});
  std::array<char, 512> why{};
  const auto expires = std::chrono::floor<std::chrono::milliseconds>(token.expires.time_since_epoch());
  const auto error =
      rd_kafka_oauthbearer_set_token(client, token.value.c_str(), expires.count(), token.principal.c_str(),
                                     extensions.data(), extensions.size(), why.data(), why.size());
  return error == RD_KAFKA_RESP_ERR_NO_ERROR ? ""
                                             : std::string("oauth_token has returned an unusable token: ") + why.data();
}

// librdkafka calls this on a background thread when the client needs a new token.
void refresh_token(rd_kafka_t* client, const char* /*config*/, void* /*opaque*/) {
  detail::UniqueLock lock(token_supplies().mutex);
  const TokenSupply supply = token_supplies().all.at(client);
  lock.unlock();
  std::string failure;
  try {
    failure = set_token(client, fetch_token(supply));
  } catch (const std::exception& error) {
    failure = std::string("oauth_token has failed: ") + error.what();
  } catch (...) {
    failure = "oauth_token has thrown an unknown exception";
  }
  if (!failure.empty()) rd_kafka_oauthbearer_set_token_failure(client, failure.c_str());
}

// librdkafka calls this when it destroys a client. The thread that calls refresh_token() has ended by then.
rd_kafka_resp_err_t forget_supply(rd_kafka_t* client, void* /*opaque*/) {
  detail::UniqueLock lock(token_supplies().mutex);
  // `ended` keeps the user's function until the lock is released, because its destructor may run the user's code.
  const auto ended = token_supplies().all.extract(client);
  lock.unlock();
  return RD_KAFKA_RESP_ERR_NO_ERROR;
}

// librdkafka calls this when it creates a client. It arranges the call of forget_supply() at the client's end.
rd_kafka_resp_err_t on_new_oauth_client(rd_kafka_t* client, const rd_kafka_conf_t* /*conf*/, void* /*opaque*/,
                                        char* /*text*/, size_t /*size*/) {
  return rd_kafka_interceptor_add_on_destroy(client, kTokenInterceptor, &forget_supply, nullptr);
}

}  // namespace

void check_token_source(const char* call, const rd_kafka_conf_t* conf, const KafkaTokenSource& source) {
  const bool uses_oauth =
      setting_is(conf, "sasl.mechanisms", "OAUTHBEARER") &&
      (setting_is(conf, "security.protocol", "sasl_plaintext") || setting_is(conf, "security.protocol", "sasl_ssl"));
  // With these settings, librdkafka makes or fetches the tokens itself.
  const bool has_own_tokens = setting_is(conf, "enable.sasl.oauthbearer.unsecure.jwt", "true") ||
                              setting_is(conf, "sasl.oauthbearer.method", "oidc");
  if (uses_oauth && !has_own_tokens && !source) {
    throw Error(std::string(call) +
                ": the mechanism OAUTHBEARER needs a token. Set .oauth_token to a function that returns one");
  }
  if (source && !uses_oauth) {
    throw Error(
        std::string(call) +
        R"(: .oauth_token needs {"security.protocol", "sasl_ssl"} and {"sasl.mechanism", "OAUTHBEARER"} in .config)");
  }
}

void ask_for_tokens(rd_kafka_conf_t* conf) {
  rd_kafka_conf_enable_sasl_queue(conf, 1);
  rd_kafka_conf_set_oauthbearer_token_refresh_cb(conf, &refresh_token);
  rd_kafka_conf_interceptor_add_on_new(conf, kTokenInterceptor, &on_new_oauth_client, nullptr);
}

void serve_tokens(const char* call, rd_kafka_t* client, KafkaTokenSource source) {
  {
    const detail::MutexLock lock(token_supplies().mutex);
    token_supplies().all[client] = {call, std::move(source)};
  }
  if (const OwnedError error{rd_kafka_sasl_background_callbacks_enable(client)})
    rd_kafka_oauthbearer_set_token_failure(client, rd_kafka_error_string(error.get()));
}

KafkaTokenSource while_graph_lasts(const detail::Shared<detail::Graph>& graph, KafkaTokenSource source) {
  if (!source) return nullptr;
  return [graph, source = std::move(source)] {
    const detail::UserCall call(graph);
    if (!call) throw Error("the stream was destroyed");
    return source();
  };
}

}  // namespace penstock::kafka
