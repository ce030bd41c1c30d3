// Runs peers/registry.py, and makes the messages that refer to its schemas.
#pragma once

#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "penstock/formats/json.hpp"
#include "penstock/schemas.hpp"
#include "runtime/connectors/schemas/avro/input.hpp"
#include "runtime/connectors/schemas/http.hpp"

namespace penstock::schema_tests {

class MockRegistry {
 public:
  // With the files of a certificate and its key, it speaks TLS.
  explicit MockRegistry(std::vector<std::string> words = {}) : url_(words.empty() ? "http" : "https") {
    words.insert(words.begin(), {PYTHON, PEERS "/registry.py"});
    std::vector<char*> arguments(words.size() + 1);
    for (std::size_t i = 0; i < words.size(); ++i) arguments[i] = words[i].data();
    std::array<int, 2> ends{};
    ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data());
    posix_spawn_file_actions_t actions;
    ::posix_spawn_file_actions_init(&actions);
    for (const int stream : {STDIN_FILENO, STDOUT_FILENO})
      ::posix_spawn_file_actions_adddup2(&actions, ends[1], stream);
    ::posix_spawn(&process_, PYTHON, &actions, nullptr, arguments.data(), environ);
    ::posix_spawn_file_actions_destroy(&actions);
    ::close(ends[1]);
    socket_ = ends[0];
    url_ += "://127.0.0.1:";
    for (char digit = 0; ::read(socket_, &digit, 1) == 1 && digit != '\n';) url_ += digit;
  }
  ~MockRegistry() {
    ::shutdown(socket_, SHUT_RDWR);
    ::close(socket_);
    ::waitpid(process_, nullptr, 0);
  }
  MockRegistry(const MockRegistry&) = delete;
  MockRegistry& operator=(const MockRegistry&) = delete;

  const std::string& url() const { return url_; }
  // Returns the number of requests so far. registry.py lists the settings.
  int control(const std::string& settings = "{}") const { return std::stoi(post("/control", settings)); }
  // Returns the five bytes with which the messages of the schema begin. `more` has further keys of the request.
  std::string add(const std::string& schema, const std::string& more = "", const std::string& subject = "s") const {
    const std::string answer =
        post("/subjects/" + subject + "/versions", "{\"schema\":" + to_json(schema) + more + "}");
    const int id = std::stoi(answer.substr(answer.find(':') + 1));
    return {0, 0, 0, static_cast<char>(id / 256), static_cast<char>(id % 256)};
  }

 private:
  std::string post(const std::string& path, const std::string& body) const {
    RegistryOptions options;
    options.tls.skip_verification = true;
    return schemas::send_request(schemas::RegistryAddress::of(url_, options), path, body).body;
  }

  std::string url_;
  pid_t process_ = 0;
  int socket_ = -1;
};

// These return a value in Avro's binary encoding.
inline std::string number(std::int64_t value) {
  std::string bytes;
  schemas::append_number(value, bytes);
  return bytes;
}
inline std::string text(std::string_view value) { return number(std::ssize(value)).append(value); }
template <class Real>
std::string real(Real value) {
  return {reinterpret_cast<const char*>(&value), sizeof value};
}

inline KafkaMessage message_with(std::string value) {
  KafkaMessage message;
  message.value = std::move(value);
  return message;
}
inline KafkaMessage tombstone_of(std::string key) {
  KafkaMessage message;
  message.key = std::move(key);
  message.tombstone = true;
  return message;
}

// Returns the schema of a record. Each field is a name and the JSON of its type.
inline std::string record_of(const std::vector<std::pair<std::string, std::string>>& fields,
                             const std::string& name = "R") {
  std::string list;
  for (const auto& [field, type] : fields)
    list.append(list.empty() ? "" : ",").append(R"({"name":")").append(field).append(R"(","type":)").append(type) +=
        '}';
  return R"({"type":"record","name":")" + name + R"(","fields":[)" + list + "]}";
}
inline std::string decimal_type(int scale) {
  return R"({"type":"bytes","logicalType":"decimal","precision":38,"scale":)" + std::to_string(scale) + "}";
}

}  // namespace penstock::schema_tests
