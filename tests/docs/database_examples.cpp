// The examples in the comments of the headers for databases and other services. See header_examples.cpp.
#include <memory>
#include <penstock/blocking_threads.hpp>
#include <penstock/connectors/postgres.hpp>
#include <penstock/own_node.hpp>
#include <penstock/runtime.hpp>
#include <penstock/transactional_sink.hpp>
#include <string>

namespace examples::databases {

using namespace std::chrono_literals;

struct Device {
  std::string device;
};
struct Session {
  std::string get(const std::string& url);
  std::string read_line();
};
struct ToLedger : penstock::TransactionalSink<int> {
  std::string recover(const std::string& id) override;
  void commit(penstock::Transaction<int>& transaction) override;
};
void store_page(const std::string& page);

void postgres(const std::string& db) {
  const auto devices = penstock::from_postgres<Device>(db, "select * from devices", {.refresh = 5s});
  devices.pipe(penstock::to_postgres(db, "copy_of_devices", {.key = {"device"}}));
}

void transactional(const penstock::Stream<int>& orders) {
  orders.pipe(penstock::transactional(std::make_shared<ToLedger>())).named("ledger");
}

void map_blocking(const penstock::Stream<std::string>& urls) {
  const auto ask = [](const std::string& url, Session& session) { return session.get(url); };
  urls.map_blocking(ask, 16, penstock::per_thread<Session>()).sink(store_page);
}

asio::awaitable<void> blocking_threads(penstock::Emitter<std::string> out, Session socket) {
  const penstock::BlockingThreads thread;
  const auto read = [&socket] { return socket.read_line(); };
  for (;;) co_await out.emit(co_await thread.call(out.loop(), read));
}

class Late : public penstock::Operator<Late, int, int> {  // emits an element when three more have come
 public:
  explicit Late(const penstock::NodeContext& context) : Operator(context, "late") {}

  void receive(int value, penstock::Delivery& delivery) {
    queue_.push(value, delivery);
    if (queue_.size() > 3) emit_oldest(delivery);
  }
  void flush(penstock::Delivery& delivery) {
    while (!queue_.empty()) emit_oldest(delivery);
  }

  std::size_t unflushed_elements() const override { return queue_.size(); }
  penstock::EventNanos on_watermark(penstock::EventNanos watermark, penstock::Delivery&) override {
    return queue_.hold_back(watermark);
  }
  void saves(penstock::SavedState& saved) override { queue_.saves(saved); }

 private:
  void emit_oldest(penstock::Delivery& delivery) {
    queue_.pop(delivery, [&](int value) { push_down(value, delivery); });
  }

  penstock::Stored<int> queue_{*this};
};

}  // namespace examples::databases
