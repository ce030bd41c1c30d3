// Makes random ids of hexadecimal digits. A job uses them for things that it keeps outside its state, such as the
// journal of a durable source or the marker of an outbox. It saves the id in its state, so that a restart can tell its
// own journal or marker from that of another job.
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
