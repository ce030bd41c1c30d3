#include "tests/runtime/connectors/mqtt_broker.hpp"

#include <arpa/inet.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>
#include <csignal>

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <iterator>

extern char** environ;

namespace penstock::testing {
namespace {

sockaddr_in local(std::uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

bool answers(std::uint16_t port) {
  const int socket = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const auto address = local(port);
  const bool connected = ::connect(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0;
  ::close(socket);
  return connected;
}

}  // namespace

MqttBroker::MqttBroker(const std::string& configuration) {
  std::ofstream file(folder_ / "mosquitto.conf");
  if (::geteuid() == 0) file << "user root\n";  // otherwise it changes to a user that cannot write here
  file << "listener " << port() << " 127.0.0.1\n"
       << "persistence true\npersistence_location " << folder_.string() << "/\n"
       << "max_queued_messages 0\nmax_queued_bytes 0\nqueue_qos0_messages true\n"
       << "log_dest file " << (folder_ / "log").string() << "\nlog_type all\n"
       << configuration;
  file.close();
  start();
}

MqttBroker::~MqttBroker() { kill(); }

void MqttBroker::start() {
  const std::string file = (folder_ / "mosquitto.conf").string();
  const char* const arguments[] = {"mosquitto", "-c", file.c_str(), nullptr};
  if (::posix_spawn(&pid_, "/usr/sbin/mosquitto", nullptr, nullptr, const_cast<char**>(arguments), environ) != 0) {
    throw std::runtime_error("mosquitto is not installed. See deploy/packages.txt");
  }
  const bool settled = eventually([this] {
    if (::waitpid(pid_, nullptr, WNOHANG) != 0) pid_ = 0;
    return pid_ == 0 || answers(port());
  });
  if (settled && pid_ != 0) return;
  kill();
  std::ifstream log(folder_ / "log");
  throw std::runtime_error("mosquitto does not start. Its log:\n" +
                           std::string(std::istreambuf_iterator<char>(log), {}));
}

void MqttBroker::stop() {
  if (pid_ == 0) return;
  // Mosquitto forgets a signal that arrives just after it has opened its port, so one signal is not enough.
  const bool exited =
      eventually([this] { return ::waitpid(pid_, nullptr, WNOHANG) != 0 || ::kill(pid_, SIGTERM) != 0; });
  if (!exited) throw std::runtime_error("mosquitto does not exit");
  pid_ = 0;
}

void MqttBroker::kill() {
  if (pid_ == 0) return;
  ::kill(pid_, SIGKILL);
  ::waitpid(pid_, nullptr, 0);
  pid_ = 0;
}

std::string MqttBroker::to_broker() const { return " -h 127.0.0.1 -p " + std::to_string(port()) + " "; }

void MqttBroker::run(const std::string& command) const {
  ASSERT_EQ(std::system(("timeout " + std::to_string(kDeadline.count()) + " " + command).c_str()), 0) << command;
}

void MqttBroker::publish(const std::string& topic, const std::vector<std::string>& lines, const std::string& more) {
  const auto path = folder_ / "lines";
  std::ofstream file(path);
  for (const auto& line : lines) file << line << '\n';
  file.close();
  run("mosquitto_pub" + to_broker() + "-t '" + topic + "' " + more + " -l < " + path.string());
}

void MqttBroker::publish_file(const std::string& topic, const std::filesystem::path& file) {
  run("mosquitto_pub" + to_broker() + "-t '" + topic + "' -q 1 -f " + file.string());
}

void MqttBroker::keep(const std::string& session, const std::string& filter, int qos) {
  run("mosquitto_sub" + to_broker() + "-c -i " + session + " -t '" + filter + "' -q " + std::to_string(qos) + " -E");
}

std::vector<std::string> MqttBroker::kept(const std::string& session, const std::string& filter, int count,
                                          const std::string& format, int seconds) {
  const auto path = folder_ / "kept";
  const std::string command = "timeout " + std::to_string(seconds + 10) + " mosquitto_sub" + to_broker() + "-c -i " +
                              session + " -t '" + filter + "' -q 2 -C " + std::to_string(count) + " -W " +
                              std::to_string(seconds) + " -F '" + format + "' > " + path.string() + " 2> /dev/null";
  if (std::system(command.c_str()) < 0) throw std::runtime_error("no shell");
  std::vector<std::string> lines;
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);) lines.push_back(line);
  return lines;
}

std::string MqttBroker::retained(const std::string& topic) {
  const auto path = folder_ / "retained";
  run("mosquitto_sub" + to_broker() + "-t '" + topic + "' -C 1 -F '%r %p' > " + path.string());
  std::string line;
  std::ifstream file(path);
  std::getline(file, line);
  return line;
}

bool MqttBroker::logs(const std::string& text) const {
  return eventually([&] { return times_logged(text) > 0; });
}

int MqttBroker::times_logged(const std::string& text) const {
  std::ifstream log(folder_ / "log");
  int count = 0;
  for (std::string line; std::getline(log, line);) count += line.find(text) != std::string::npos ? 1 : 0;
  return count;
}

}  // namespace penstock::testing
