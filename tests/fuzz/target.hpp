// A fuzz target gives any bytes to one parser. libfuzzer.cpp runs it with new inputs, and replay_test.cpp with its seeds
// and with the files in findings/NAME/. A target aborts if a property does not hold.
//
// No target connects to an address or opens a path that its input contains.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "penstock/detail/check.hpp"

namespace penstock::fuzz {

using Seeds = std::vector<std::string>;

enum class InputForm : std::uint8_t {
  kBytes,
  kFields,  // see fields.hpp
};

struct Target {
  const char* name;
  InputForm form;
  void (*run)(std::string_view input);
  Seeds (*seeds)();
};

// The targets of this program.
inline std::vector<Target>& targets() {
  static std::vector<Target> all;
  return all;
}

struct Registration {
  explicit Registration(const Target& target) { targets().push_back(target); }
};

// Removes the first byte, with which an input chooses an option. Returns 0 if the input is empty.
inline unsigned take_byte(std::string_view& input) {
  if (input.empty()) return 0;
  const auto byte = static_cast<unsigned char>(input.front());
  input.remove_prefix(1);
  return byte;
}

// Divides the bytes into pieces of this size. The last one may be shorter.
inline std::vector<std::string_view> pieces_of(std::string_view bytes, std::size_t size) {
  std::vector<std::string_view> pieces;
  for (std::size_t at = 0; at < bytes.size(); at += size) pieces.push_back(bytes.substr(at, size));
  return pieces;
}

}  // namespace penstock::fuzz
