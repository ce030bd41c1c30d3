// The names of the processes that clients have for themselves (own_processes.proto). "w+k3x9q2ab-2" is the second
// process of a tenant on the worker "w", and the tenant's key begins with "k3x9q2ab".
#pragma once

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string>
#include <system_error>
#include <utility>

namespace penstock::proto_processes {

inline constexpr std::size_t kKeyInName = 8;

inline std::string name_of(const std::string& worker, const std::string& key, std::uint32_t number) {
  return worker + "+" + key.substr(0, kKeyInName) + "-" + std::to_string(number);
}

struct Name {
  std::string worker;
  std::uint32_t number = 1;
};

// The name of a worker stands for its first process.
inline Name parts_of(const std::string& name) {
  const std::size_t plus = name.rfind('+');
  const std::size_t dash = plus + 1 + kKeyInName;
  if (plus == std::string::npos || dash >= name.size() || name[dash] != '-') return {name};
  Name parts{name.substr(0, plus)};
  const char* const end = name.data() + name.size();
  const auto [stop, error] = std::from_chars(name.data() + dash + 1, end, parts.number);
  return error == std::errc() && stop == end ? parts : Name{name};
}

// Returns the name under which a program knows a process. The first one has the name of its worker.
inline std::string public_name(const std::string& name) {
  Name parts = parts_of(name);
  if (parts.number != 1) return name;
  return std::move(parts.worker);
}

}  // namespace penstock::proto_processes
