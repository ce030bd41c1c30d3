// Destroys a Kafka consumer only when librdkafka's thread for the *coordinator*, the broker that manages the group, is
// idle. Otherwise a race in librdkafka can abort the program. Hooks in librdkafka follow the state of that thread.
#include "runtime/connectors/kafka/teardown.hpp"

#include <chrono>
#include <set>
#include <string_view>
#include <thread>

#include "penstock/detail/mutex.hpp"

namespace penstock::kafka {
namespace {

// The name of our hooks in librdkafka, and then the longest wait for the coordinator's thread.
constexpr const char* kTeardownInterceptor = "penstock-teardown";
constexpr auto kSettleTimeout = std::chrono::seconds{1};

// Lists the clients whose thread for the group coordinator has a connection, or still handles the end of one.
// destroy_consumer() waits until its client has left this list. The class is thread-safe.
class BusyCoordinators {
 public:
  // The one instance is never destroyed, because clients may end on detached threads.
  static BusyCoordinators& all() {
    static auto* const instance = new BusyCoordinators;
    return *instance;
  }

  void set(const rd_kafka_t* client, bool is_busy) {
    const detail::MutexLock lock(mutex_);
    if (is_busy) {
      clients_.insert(client);
    } else {
      clients_.erase(client);
    }
  }

  bool contains(const rd_kafka_t* client) {
    const detail::MutexLock lock(mutex_);
    return clients_.contains(client);
  }

 private:
  detail::Mutex mutex_;
  std::set<const rd_kafka_t*> clients_ PENSTOCK_GUARDED_BY(mutex_);
};

// on_broker_state() sets this, so that on_thread_exit() can recognise the coordinator's thread.
thread_local bool is_thread_of_coordinator = false;

// librdkafka calls this when the state of a broker changes. The coordinator's thread enters the state DOWN before it
// asks for metadata, and leaves that state afterwards.
rd_kafka_resp_err_t on_broker_state(rd_kafka_t* client, int32_t /*id*/, const char* /*protocol*/, const char* name,
                                    int /*port*/, const char* state, void* /*opaque*/) {
  if (std::string_view(name) != "GroupCoordinator") return RD_KAFKA_RESP_ERR_NO_ERROR;
  is_thread_of_coordinator = true;
  const std::string_view now = state;
  BusyCoordinators::all().set(client, now != "INIT" && now != "TRY_CONNECT");
  return RD_KAFKA_RESP_ERR_NO_ERROR;
}

rd_kafka_resp_err_t on_thread_exit(rd_kafka_t* client, rd_kafka_thread_type_t /*type*/, const char* /*name*/,
                                   void* /*opaque*/) {
  if (is_thread_of_coordinator) BusyCoordinators::all().set(client, false);
  return RD_KAFKA_RESP_ERR_NO_ERROR;
}

rd_kafka_resp_err_t on_new_consumer(rd_kafka_t* client, const rd_kafka_conf_t* /*conf*/, void* /*opaque*/,
                                    char* /*text*/, size_t /*size*/) {
  rd_kafka_interceptor_add_on_thread_exit(client, kTeardownInterceptor, &on_thread_exit, nullptr);
  return rd_kafka_interceptor_add_on_broker_state_change(client, kTeardownInterceptor, &on_broker_state, nullptr);
}

}  // namespace

void watch_coordinator(rd_kafka_conf_t* conf) {
  rd_kafka_conf_interceptor_add_on_new(conf, kTeardownInterceptor, &on_new_consumer, nullptr);
}

void destroy_consumer(rd_kafka_t* client) {
  if (rd_kafka_consumer_closed(client) == 0) rd_kafka_consumer_close(client);
  const auto deadline = std::chrono::steady_clock::now() + kSettleTimeout;
  while (BusyCoordinators::all().contains(client) && std::chrono::steady_clock::now() < deadline)
    std::this_thread::sleep_for(std::chrono::milliseconds{1});
  rd_kafka_destroy_flags(client, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE);
}

}  // namespace penstock::kafka
