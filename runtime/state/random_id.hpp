// Random ids, by which a state file recognises its journals and markers.
#pragma once

#include <cstddef>
#include <random>
#include <string>
#include <string_view>

namespace penstock::detail {

inline constexpr std::string_view kDigitsOfIds = "0123456789abcdef";

inline std::string random_id(std::size_t digits) {
  std::random_device device;
  std::string id(digits, '0');
  for (char& digit : id) digit = kDigitsOfIds[device() % kDigitsOfIds.size()];
  return id;
}

}  // namespace penstock::detail
