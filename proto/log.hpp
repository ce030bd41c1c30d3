// Creates the loggers of clients, workers and the scheduler. They write to penstock/log.hpp and are not in spdlog's
// registry, which belongs to the user's program.
#pragma once

#include <spdlog/sinks/sink.h>
#include <spdlog/spdlog.h>

#include <memory>
#include <string>

#include "penstock/log.hpp"
#include "proto/format.hpp"

namespace penstock::proto_log {

// The minimum level to log. Worker processes inherit this variable.
inline constexpr const char* kEnvironment = "PENSTOCK_LOG_LEVEL";

// Both enumerations have the same levels in the same order, but spdlog has one more at the beginning.
inline spdlog::level::level_enum to_spdlog(LogLevel level) {
  return static_cast<spdlog::level::level_enum>(static_cast<int>(level) + spdlog::level::debug);
}
inline LogLevel from_spdlog(spdlog::level::level_enum level) {
  return static_cast<LogLevel>(level - spdlog::level::debug);
}

class Sink final : public spdlog::sinks::sink {
 public:
  void log(const spdlog::details::log_msg& message) override {
    detail::write_log(from_spdlog(message.level), {message.logger_name.data(), message.logger_name.size()},
                      {message.payload.data(), message.payload.size()});
  }
  void flush() override {}
  void set_pattern(const std::string&) override {}
  void set_formatter(std::unique_ptr<spdlog::formatter>) override {}
};

// Never destroyed, because threads may log while the process exits.
inline spdlog::logger* make(const char* name) {
  auto* logger = new spdlog::logger(name, std::make_shared<Sink>());
  logger->set_level(to_spdlog(detail::least_logged()));
  return logger;
}

}  // namespace penstock::proto_log
