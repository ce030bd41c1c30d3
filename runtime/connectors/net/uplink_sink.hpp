// The node of a sink that sends its elements over an Uplink.
#pragma once

#include "runtime/connectors/net/loop_executor.hpp"
#include "runtime/connectors/net/uplink.hpp"

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "penstock/detail/nodes/sending_sink.hpp"
#include "penstock/error.hpp"
#include "penstock/stream.hpp"
#include "runtime/connectors/while_graph_lasts.hpp"
#include "runtime/state/state_spec.hpp"

namespace penstock::net {

class UplinkSink : public detail::SendingSink<UplinkSink, std::string> {
 public:
  using Make = std::function<std::shared_ptr<Uplink>(const boost::asio::any_io_executor& executor)>;

  UplinkSink(detail::NodeContext context, const char* kind, std::size_t max_in_flight, Make make)
      : SendingSink(std::move(context), kind, max_in_flight), make_(std::move(make)) {}
  // A node that is destroyed together with its graph is not dismantled.
  ~UplinkSink() override {
    if (uplink_) uplink_->abandon();
  }

  void start() override {
    SendingSink::start();
    uplink_ = make_(executor_of(this->context().domain->shared_loop()));
    uplink_->start();
  }
  void send(const std::string& text, Sent sent) {
    uplink_->check(text);
    uplink_->send(text, [sent = std::move(sent)](std::exception_ptr error) mutable { sent(std::move(error)); });
  }
  void saves(SavedState& saved) override {
    if (detail::StateSpec* const spec = detail::spec_of(saved)) spec->health_probe = uplink_->health_probe();
  }
  void end_now(detail::Delivery& delivery) override {
    SendingSink::end_now(delivery);
    uplink_->finish();
  }
  void dismantle() override {
    SendingSink::dismantle();
    uplink_->abandon();
  }

 private:
  const Make make_;
  std::shared_ptr<Uplink> uplink_;
};

// Returns the options for the Uplink of a sink after this stream.
template <class Options>
Options options_after(const Stream<std::string>& stream, Options options) {
  options.reconnect = connectors::while_graph_lasts(stream.outlet().node().graph(), std::move(options.reconnect));
  return options;
}

// Throws Error for invalid options. `call` begins the message: "to_tcp".
inline void check_sink(const char* call, Size max_in_flight, const ReconnectOptions& reconnect) {
  max_in_flight.at_least(1, std::string(call) + "(): max_in_flight");
  detail::check_reconnect((std::string(call) + "()").c_str(), reconnect);
}

}  // namespace penstock::net
