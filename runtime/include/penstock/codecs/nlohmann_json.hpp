// Lets nlohmann::json and nlohmann::ordered_json travel to and from workers.
//
// Include this header before the first use of such a value in scatter() or submit().
#pragma once

#include <cstddef>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "penstock/codec.hpp"

namespace penstock {
namespace detail {

// Uses CBOR, which keeps binary values, NaN and invalid UTF-8.
template <class Json>
struct NlohmannCodec {
  static void encode(const Json& value, std::string& out) {
    std::string bytes;
    Json::to_cbor(value, bytes);
    penstock::encode(bytes, out);
  }

  static bool decode(Decoder& in, Json& value) {
    std::size_t size = 0;
    std::string_view bytes;
    if (!in.length(size, 1) || !in.take(size, bytes)) return false;
    try {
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
