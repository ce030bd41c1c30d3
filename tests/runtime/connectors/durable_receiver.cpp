// durable_receiver http|mqtt|websocket PORT FOLDER: writes each distinct message to FOLDER/out.txt. A server appends its
// port to FOLDER/ports.txt when it listens.
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>

#include "penstock/connectors/from_http_server.hpp"
#include "penstock/connectors/from_websocket.hpp"
#include "penstock/connectors/mqtt.hpp"
#include "penstock/persist.hpp"
#include "penstock/runtime.hpp"

namespace {

void note_port(std::uint16_t port) { std::ofstream("ports.txt", std::ios::app) << port << '\n'; }

penstock::Stream<std::string> messages(const std::string& protocol, std::uint16_t port) {
  if (protocol == "websocket")
    return penstock::from_websocket(port, {.on_listen = note_port, .durable = true}).named("in");
  if (protocol == "http") {
    return penstock::from_http_server(port, {.on_listen = note_port, .durable = true})
        .named("in")
        .map(&penstock::HttpRequest::body);
  }
  return penstock::from_mqtt({"sensors/#"}, {.host = "127.0.0.1", .port = port, .client_id = "alerts", .durable = true})
      .named("in")
      .map(&penstock::MqttMessage::payload);
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) return 2;
  std::filesystem::current_path(argv[3]);
  const auto in = messages(argv[1], static_cast<std::uint16_t>(std::stoi(argv[2])));
  in.unique().named("seen").sink_to_textfile("out.txt").named("out");
  in.persist("state.db", {.every = std::chrono::milliseconds{100}});
  return penstock::run(in);
}
