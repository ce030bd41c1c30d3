// The functions of codec.hpp, without decode(). Its result needs a header of Abseil that takes long to compile.
#pragma once

#include <string>
#include <string_view>

#include "penstock/detail/codec/coder.hpp"
#include "penstock/detail/codec/coder_compound.hpp"
#include "penstock/detail/codec/coder_containers.hpp"
#include "penstock/detail/codec/coder_pointers.hpp"
#include "penstock/detail/codec/coder_standard.hpp"

namespace penstock {

namespace detail {

template <class T>
Signature& Signature::add() {
  Coder<T>::sign(*this);
  return *this;
}

struct NoSharing {
  explicit NoSharing(const std::string& /*out*/) {}
};
// This is Sharing, unless values of these types do not need it.
template <class... Ts>
using SharingOf = std::conditional_t<(kMayShare<Ts> || ...), Sharing, NoSharing>;

// Encodes values one after the other. Objects behind a std::shared_ptr stay shared among all of them.
template <class... Ts>
void encode_together(std::string& out, const Ts&... values) {
  [[maybe_unused]] const SharingOf<Ts...> sharing(out);
  (Coder<Ts>::encode(detail::unsliced(values), out), ...);
}

}  // namespace detail

// Whether values of type T can be encoded.
template <class T>
concept Encodable = detail::encodable<>(detail::Types<T>{});

template <class T>
bool Decoder::read(T& out) {
  return detail::Coder<T>::decode(*this, out);
}

// Appends the encoded value to `out`.
template <class T>
void encode(const T& value, std::string& out) {
  if constexpr (detail::kMayShare<T> || std::is_polymorphic_v<T>) {
    detail::encode_together(out, value);
  } else {
    detail::Coder<T>::encode(value, out);
  }
}

namespace detail {

// Encodes values one after the other. Copies large arrays only once, into shared memory if possible.
template <class... Ts>
Payload encoded_payload(const Ts&... values) {
  std::string bytes;
  LargeRuns runs;
  {
    const LargeRuns::Noting noting(runs, bytes);
    detail::encode_together(bytes, values...);
  }
  return runs.join(std::move(bytes));
}

// Decodes a value that takes up all of `in`. Returns the error, or an empty text. See decode() in codec.hpp.
template <class T>
std::string decode_error(std::string_view in, T& out) {
  Decoder decoder(in);
  decoder.read(out);
  return decoder.error();
}

}  // namespace detail

// Describes the encoding of T. Types with equal signatures can read each other's bytes. See detail/codec/signature.hpp.
template <class T>
std::string signature_of() {
  return detail::Signature::of([](detail::Signature& out) { out.add<T>(); });
}

}  // namespace penstock
