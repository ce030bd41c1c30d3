// Lets nlohmann::json and nlohmann::ordered_json travel to and from workers.
//
// Include this header before the first use of such a value in scatter() or submit(). A value may be nested 1024 levels
// deep. encode() throws std::invalid_argument for a deeper one, and decode() returns an error.
#pragma once

#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "penstock/codec.hpp"

namespace penstock {
namespace detail {

// Returns why these CBOR bytes must not be given to nlohmann::json, or an empty text. That library reads CBOR
// recursively and without a limit, so a deep value could overflow the stack. This function accepts only the forms that
// to_cbor() writes.
//
// Each CBOR item begins with a byte that has its type in the upper 3 bits, and a number such as its length in the lower
// 5. The numbers 24 to 27 mean that the real number follows in 1, 2, 4 or 8 bytes.
inline std::string refusal_of_cbor(std::string_view bytes) {
  constexpr std::size_t kMostLevels = 1024;
  enum Type : unsigned { kBinary = 2, kText, kArray, kMap, kTag };
  const char* const truncated = "it is truncated";
  // For the whole value, and for each array and map that is open, this has the number of items that are still to come.
  std::vector<std::uint64_t> missing{1};
  for (bool follows_tag = false; !missing.empty();) {
    if (bytes.empty()) return truncated;
    // Read the head of the next item: its type, and its number, which may follow in `width` further bytes.
    const unsigned type = static_cast<unsigned char>(bytes.front()) >> 5U;
    std::uint64_t number = bytes.front() & 0x1F;
    if (number > 27 || (follows_tag && type != kBinary)) return "it has an unknown form";
    const std::size_t width = number < 24 ? 0 : std::size_t{1} << (number - 24);
    if (width >= bytes.size()) return truncated;
    if (width > 0) number = 0;
    for (const unsigned char byte : bytes.substr(1, width)) number = number << 8U | byte;
    bytes.remove_prefix(1 + width);
    // Count the item. A tag is no item itself, because it only gives the subtype of the binary value after it.
    follows_tag = type == kTag;
    if (!follows_tag) --missing.back();
    // Skip the bytes of a string, or open a level for a container. Then close the levels that are complete.
    if (type >= kBinary && type <= kMap && number > bytes.size()) return truncated;
    if (type == kBinary || type == kText) bytes.remove_prefix(number);
    if (type == kArray || type == kMap) missing.push_back(type == kMap ? 2 * number : number);
    if (missing.size() > 1 + kMostLevels) return "it is nested deeper than " + std::to_string(kMostLevels) + " levels";
    while (!missing.empty() && missing.back() == 0) missing.pop_back();
  }
  return "";
}

// Uses CBOR, which keeps binary values, NaN and invalid UTF-8.
template <class Json>
struct NlohmannCodec {
  static void encode(const Json& value, std::string& out) {
    std::string bytes;
    Json::to_cbor(value, bytes);
    if (const std::string refusal = refusal_of_cbor(bytes); !refusal.empty())
      throw std::invalid_argument("a JSON value cannot be encoded, because " + refusal + ": send it as a text instead");
    penstock::encode(bytes, out);
  }

  static bool decode(Decoder& in, Json& value) {
    std::size_t size = 0;
    std::string_view bytes;
    if (!in.length(size, 1) || !in.take(size, bytes)) return false;
    if (const std::string refusal = refusal_of_cbor(bytes); !refusal.empty())
      return in.fail("invalid JSON value: " + refusal);
    try {
      // The two flags make the library refuse trailing bytes, and throw on errors. `store` keeps a binary's subtype.
      value = Json::from_cbor(bytes.begin(), bytes.end(), true, true, Json::cbor_tag_handler_t::store);
    } catch (const typename Json::exception& error) {
      return in.fail(std::string("invalid JSON value: ") + error.what());
    }
    return true;
  }

  static std::string signature() { return "nlohmann::json"; }
};

}  // namespace detail

template <>
struct Codec<nlohmann::json> : detail::NlohmannCodec<nlohmann::json> {};
template <>
struct Codec<nlohmann::ordered_json> : detail::NlohmannCodec<nlohmann::ordered_json> {};

}  // namespace penstock
