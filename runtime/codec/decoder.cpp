#include "penstock/detail/codec/decoder.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <limits>
#include <stdexcept>
#include <utility>

#include "penstock/detail/codec/coder.hpp"
#include "penstock/detail/codec/encoding.hpp"
#include "penstock/detail/codec/signature.hpp"

namespace penstock {
namespace {

std::string plural(std::uint64_t count) { return std::to_string(count) + (count == 1 ? " byte" : " bytes"); }

}  // namespace

bool Decoder::fail(std::string message) {
  if (error_.empty()) error_ = std::move(message);
  left_ = 0;
  return false;
}

std::string Decoder::error() const {
  if (!error_.empty() || left_ == 0) return error_;
  return plural(left_) + " left over at the end";
}

bool Decoder::truncated(std::size_t need) {
  return fail("truncated: need " + plural(need) + ", have " + std::to_string(left_));
}

bool Decoder::too_long(std::uint64_t count, std::size_t min_size) {
  return fail("truncated: " + std::to_string(count) + " elements of at least " + plural(min_size) +
              " announced, have " + plural(left_));
}

bool Decoder::too_deep() { return fail("nested deeper than " + std::to_string(kMaxDecodeDepth) + " levels"); }

namespace detail {

void throw_too_deep() {
  throw std::invalid_argument("a value cannot be encoded, because it is nested deeper than " +
                              std::to_string(kMaxDecodeDepth) + " levels: store its parts in a vector instead");
}

std::string error_of(const Decoder& in, bool ok) {
  const std::string error = in.error();
  return ok || !error.empty() ? error : "cannot be decoded";  // a codec returned false without a reason
}

bool invalid_flag(Decoder& in, const char* what, std::uint8_t byte) {
  return in.fail("invalid " + std::string(what) + ": " + std::to_string(byte));
}

Signature& Signature::text(std::string_view part) {
  text_ += part;
  return *this;
}

Signature& Signature::number(unsigned long long value) { return text(std::to_string(value)); }

void encode_string(const std::string& text, std::string& out) {
  encode_length(text.size(), out);
  encode_run(text.data(), text.size(), out);
}

bool decode_string(Decoder& in, std::string& out) {
  std::string_view bytes;
  if (!in.view(bytes)) return false;
  out.assign(bytes);
  return true;
}

std::string Signature::of(void (*sign)(Signature&)) {
  Signature signature;
  sign(signature);
  return std::move(signature.text_);
}

void Signature::close() { open_.pop_back(); }

bool Signature::open(const std::type_info& type) {
  const auto found = std::find(open_.begin(), open_.end(), &type);
  if (found != open_.end()) {
    text("@").number(static_cast<unsigned long long>(found - open_.begin()));
    return true;
  }
  open_.push_back(&type);
  return false;
}

bool has_own_format(Decoder& in, const long double& number) {
  std::array<std::uint64_t, 2> halves{};
  if (sizeof number != sizeof halves) return true;
  std::memcpy(halves.data(), &number, sizeof number);
  // The x87 format leaves the last six bytes clear, and sets the top bit of the first eight. In the other format, only numbers
  // below 1e-4940 look like that.
  const bool has_padding = halves[1] >> 16U == 0;
  const bool is_foreign =
      std::numeric_limits<long double>::digits == 64 ? !has_padding : has_padding && halves[0] >> 63U != 0;
  return !is_foreign ||
         in.fail("a long double was written by another kind of processor, which has another format for it");
}

}  // namespace detail
}  // namespace penstock
