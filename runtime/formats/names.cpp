#include "runtime/formats/names.hpp"

#include <cstddef>

#include "absl/strings/ascii.h"
#include "penstock/detail/formats/member_names.hpp"
#include "penstock/detail/utf8.hpp"

namespace penstock::detail {
namespace {

constexpr std::size_t kLongestQuoted = 80;

// For the Latin, Greek and Cyrillic letters with two bytes. The C library would need a locale.
char32_t lower_letter(char32_t code) {
  const auto within = [code](char32_t first, char32_t last) { return code >= first && code <= last; };
  if ((within(0xC0, 0xDE) && code != 0xD7) || within(0x391, 0x3A9) || within(0x410, 0x42F)) return code + 0x20;
  if (within(0x400, 0x40F)) return code + 0x50;
  if (within(0x100, 0x137) || within(0x14A, 0x177)) return code | 1U;
  return within(0x139, 0x148) || within(0x179, 0x17E) ? code + code % 2 : code;
}

bool continues_letter(char byte) { return (byte & 0xC0) == 0x80; }

}  // namespace

std::string loose_name(std::string_view name) {
  constexpr char32_t kNoBreakSpace = 0xA0;
  if (name.size() > 1 && name.front() == '#') name.remove_prefix(1);
  std::string loose;
  for (std::size_t i = 0; i < name.size(); ++i) {
    const auto byte = static_cast<unsigned char>(name[i]);
    if ((byte & 0xE0) == 0xC0 && i + 1 < name.size() && continues_letter(name[i + 1])) {
      const char32_t code = (byte & 0x1FU) << 6 | (static_cast<unsigned char>(name[++i]) & 0x3FU);
      if (code != kNoBreakSpace) append_utf8(loose, lower_letter(code));
    } else if (!absl::ascii_isspace(byte) && byte != '_' && byte != '-') {
      loose += absl::ascii_tolower(byte);
    }
  }
  return loose;
}

std::string quoted_start(std::string_view text) {
  if (text.size() <= kLongestQuoted) return "'" + printable(text) + "'";
  std::size_t size = kLongestQuoted;
  while (size > kLongestQuoted - 3 && continues_letter(text[size])) --size;
  return "'" + printable(text.substr(0, size)) + "...'";
}

// The signature ends like "... value.Trip::fare)}]" with g++, and like "... value.fare}]" with clang.
std::string_view member_name_in(std::string_view signature) {
  const auto in_name = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '_' || (c & 0x80) != 0;
  };
  std::size_t end = signature.rfind('}');
  while (!in_name(signature[end - 1])) --end;
  std::size_t begin = end;
  while (in_name(signature[begin - 1])) --begin;
  return signature.substr(begin, end - begin);
}

}  // namespace penstock::detail
