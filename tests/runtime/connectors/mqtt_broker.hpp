// Runs mosquitto on a free port with its own configuration, and mosquitto's command-line clients.
#pragma once

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "penstock/connectors/mqtt.hpp"
#include "tests/runtime/connectors/connector_support.hpp"
#include "tests/runtime/temp_folder.hpp"
#include "tests/support/reserved_port.hpp"

namespace penstock::testing {

class MqttBroker {
 public:
  // By default, the broker keeps all messages. `configuration` contains additional lines.
  explicit MqttBroker(const std::string& configuration = "allow_anonymous true\n");
  ~MqttBroker();
  MqttBroker(const MqttBroker&) = delete;
  MqttBroker& operator=(const MqttBroker&) = delete;

  std::uint16_t port() const { return port_.number(); }
  const TempFolder& folder() const { return folder_; }

  void start();  // on the same port
  void stop();   // the broker saves its sessions
  void kill();   // the broker does not save its sessions

  // Runs mosquitto_pub. Each line is a message.
  void publish(const std::string& topic, const std::vector<std::string>& lines, const std::string& more = "-q 1");
  void publish_file(const std::string& topic, const std::filesystem::path& file);

  // Runs mosquitto_sub, to create a session for which the broker keeps matching messages.
  void keep(const std::string& session, const std::string& filter, int qos = 1);
  // Returns the messages that the broker has kept for the session: `count` of them, or those that arrive within
  // `seconds`. Each is formatted with mosquitto_sub's `format`.
  std::vector<std::string> kept(const std::string& session, const std::string& filter, int count,
                                const std::string& format = "%p", int seconds = kDeadline.count());
  // Returns "1 " and the retained message that a new subscriber receives.
  std::string retained(const std::string& topic);
  // Waits until the broker has logged this text.
  bool logs(const std::string& text) const;
  // Returns the number of lines in the log so far that contain this text.
  int times_logged(const std::string& text) const;

 private:
  void run(const std::string& command) const;
  std::string to_broker() const;

  TempFolder folder_;
  ReservedPort port_;
  int pid_ = 0;
};

// Accepts connections like a broker, but never sends anything.
class SilentServer {
 public:
  explicit SilentServer(std::uint16_t port) : acceptor_(io_, {asio::ip::address_v4::loopback(), port}) {
    acceptor_.non_blocking(true);
  }
  // Returns the number of connections so far.
  std::size_t connections() {
    std::error_code none_waits;
    for (;;) {
      auto socket = acceptor_.accept(none_waits);
      if (none_waits) return sockets_.size();
      sockets_.push_back(std::move(socket));
    }
  }

 private:
  asio::io_context io_;
  asio::ip::tcp::acceptor acceptor_;
  std::vector<asio::ip::tcp::socket> sockets_;
};

// A broker, a loop, and the log messages of connections on that loop.
class MqttCase : public ::testing::Test {
 protected:
  // Reconnects quickly.
  ReconnectOptions reconnect() {
    return {.first_pause = 10ms, .longest_pause = 100ms, .on_notice = [this](std::string_view text) {
              notices.add(std::string(text));
            }};
  }

  MqttBroker broker;
  Inbox<std::string> notices;
  LoopThread thread;
};

}  // namespace penstock::testing
