// Coder<T> encodes, decodes and signs one kind of type. This header has the types without parts. The others are in
// the other headers coder_*.hpp. All numbers are little-endian and of fixed width. Lengths take 8 bytes.
//
// Each Coder has
// - Parts: the types that must be encodable for T to be encodable.
// - kMinSize: the smallest size of an encoded T in bytes, at least 1.
//
// If a value may have settings that are not encoded (container_settings.hpp), its Coder also has
// - kHasSettings, and
// - encode_for(value, target, out), where `target` is like the object into which the receiver decodes.
#pragma once

#include <bit>
#include <climits>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>

#include "penstock/detail/codec/blank.hpp"
#include "penstock/detail/codec/codec_kind.hpp"
#include "penstock/detail/codec/decoder.hpp"
#include "penstock/detail/codec/payload.hpp"
#include "penstock/detail/codec/signature.hpp"

namespace penstock::detail {

static_assert(std::endian::native == std::endian::little, "the encoding is the memory of a little-endian machine");

template <class T, Kind kKind = kind_of<T>()>
struct Coder;

template <class... Open, class T>
consteval bool encodable(Types<T>);

template <class... Open, class... Parts>
consteval bool all_encodable(Types<Open...>, Types<Parts...>) {
  return (encodable<Open...>(Types<Parts>{}) && ...);
}

// `Open` are the aggregates that contain T. An aggregate that contains itself is encodable if its other parts are.
template <class... Open, class T>
consteval bool encodable(Types<T>) {
  if constexpr ((std::is_same_v<T, Open> || ...)) {
    return true;
  } else if constexpr (kind_of<T>() == Kind::kRejected) {
    return false;
  } else {
    return all_encodable(Types<T, Open...>{}, typename Coder<T>::Parts{});
  }
}

// Whether T or one of its parts passes a test. `Open` ends the recursion, as above.
template <template <class> class Test, class T, class... Open>
consteval bool has_part() {
  if constexpr (std::is_arithmetic_v<T> || (std::is_same_v<T, Open> || ...)) {
    return false;
  } else if constexpr (Test<T>::value) {
    return true;
  } else {
    return []<class... Parts>(Types<Parts...>) {
      return (has_part<Test, Parts, T, Open...>() || ...);
    }(typename Coder<T>::Parts());
  }
}

// Matches the pointers whose objects may be shared or of a derived class.
template <class T>
struct HasObjects : std::false_type {};
template <class T>
  requires(kind_of<T>() == Kind::kPointer)
struct HasObjects<T> : std::bool_constant<SharedPointer<T> || std::is_polymorphic_v<typename T::element_type>> {};

// Such a value means more than its bytes: pointers to equal objects differ, an object may have an unknown class, and a
// function belongs to one build.
template <class T>
using HasIdentity = std::bool_constant<HasObjects<T>::value || kind_of<T>() == Kind::kFunction>;

template <class T>
using MayShare = std::bool_constant<HasObjects<T>::value || kind_of<T>() == Kind::kUser>;
// Whether a T may contain a std::shared_ptr.
template <class T>
inline constexpr bool kMayShare = has_part<MayShare, T>();

template <class T>
concept HasSettings = requires { requires Coder<T>::kHasSettings; };

template <class T>
void encode_for(const T& value, [[maybe_unused]] const T& target, std::string& out) {
  if constexpr (HasSettings<T>) {
    Coder<T>::encode_for(value, std::addressof(target), out);
  } else {
    Coder<T>::encode(value, out);
  }
}

[[noreturn]] PENSTOCK_EXPORT void throw_too_deep();

// Counts one level of a value while it is encoded, wherever the decoder calls enter(). Throws std::invalid_argument if
// the value could not be decoded. A much deeper value would use up the stack.
class [[gnu::visibility("hidden")]] Nesting {
 public:
  Nesting() {
    if (depth == kMaxDecodeDepth) throw_too_deep();
    ++depth;
  }
  ~Nesting() { --depth; }
  Nesting(const Nesting&) = delete;
  Nesting& operator=(const Nesting&) = delete;

 private:
  static inline constinit thread_local int depth = 0;
};

template <class T>
struct Coder<T, Kind::kRejected> {
  using Parts = Types<>;
  static constexpr std::size_t kMinSize = 1;
  static void encode(const T&, std::string&) { explain_rejection<T>(); }
  static bool decode(Decoder&, T&) {
    explain_rejection<T>();
    return false;
  }
  static void sign(Signature&) { explain_rejection<T>(); }
};

template <class T>
struct Coder<T, Kind::kUser> {
  using Parts = Types<>;
  static constexpr std::size_t kMinSize = 1;
  static void encode(const T& value, std::string& out) {
    if constexpr (std::is_polymorphic_v<T>) {
      const InCodecOf codec(detail::whole_object(value));
      call_codec(value, out);
    } else {
      call_codec(value, out);
    }
  }
  static void call_codec(const T& value, std::string& out) {
    if constexpr (requires { requires Codec<T>::kHasNoTemporaries; }) {
      Codec<T>::encode(value, out);
    } else {
      const LargeRuns::Noting none;  // because a codec may encode temporary objects
      Codec<T>::encode(value, out);
    }
  }
  static bool decode(Decoder& in, T& out) { return Codec<T>::decode(in, out); }
  static void sign(Signature& out) { out.text("c:").text(Codec<T>::signature()); }
};

template <class T>
struct Coder<T, Kind::kUnit> {
  using Parts = Types<>;
  static constexpr std::size_t kMinSize = 1;
  // Takes one byte, so that a decoder can bound the number of elements of a container by the number of bytes.
  static void encode(const T&, std::string& out) { out.push_back('\0'); }
  static bool decode(Decoder& in, T&) {
    std::uint8_t byte = 0;
    if (!in.bytes(&byte, 1)) return false;
    return byte == 0 || in.fail("invalid empty value: " + std::to_string(byte));
  }
  static void sign(Signature& out) { out.text(std::is_same_v<T, std::monostate> ? "v" : "{}"); }
};

// Records an error and returns false.
PENSTOCK_EXPORT bool invalid_flag(Decoder& in, const char* what, std::uint8_t byte);

// Reads a byte that must be 0 or 1. `what` names it in the error.
inline bool read_flag(Decoder& in, bool& out, const char* what) {
  std::uint8_t byte = 0;
  if (!in.bytes(&byte, 1)) return false;
  out = byte == 1;
  return byte <= 1 || invalid_flag(in, what, byte);
}

template <class T>
struct Coder<T, Kind::kBool> {
  using Parts = Types<>;
  static constexpr std::size_t kMinSize = 1;
  static void encode(bool value, std::string& out) { out.push_back(value ? '\1' : '\0'); }
  static bool decode(Decoder& in, bool& out) { return read_flag(in, out, "bool"); }
  static void sign(Signature& out) { out.text("b"); }
};

// Numbers without padding. An array of them is copied as one block.
template <class T>
concept Raw = kind_of<T>() == Kind::kNumber && !std::same_as<T, long double>;

template <class T>
struct Coder<T, Kind::kNumber> {
  using Parts = Types<>;
  static constexpr std::size_t kMinSize = sizeof(T);
  static void encode(const T& value, std::string& out) {
    out.append(reinterpret_cast<const char*>(&value), sizeof value);
  }
  static bool decode(Decoder& in, T& out) { return in.bytes(&out, sizeof out); }
  static void sign(Signature& out) {
    out.text(std::is_floating_point_v<T> ? "f" : std::is_signed_v<T> ? "i" : "u");
    out.number(sizeof(T));
  }
};

// Fails the decoder if the number comes from a processor with the other format of 16 bytes: that of x86-64 or of ARM64.
bool has_own_format(Decoder& in, const long double& number);

template <>
struct Coder<long double, Kind::kNumber> {
  using Parts = Types<>;
  static constexpr std::size_t kMinSize = sizeof(long double);
  // The x87 format uses 10 of its 16 bytes. The others must not leak memory contents.
  static constexpr std::size_t kUsed = std::numeric_limits<long double>::digits == 64 ? 10 : sizeof(long double);

  static void encode(const long double& value, std::string& out) {
    out.append(reinterpret_cast<const char*>(&value), kUsed);
    out.append(sizeof value - kUsed, '\0');
  }
  static bool decode(Decoder& in, long double& out) { return in.bytes(&out, sizeof out) && has_own_format(in, out); }
  static void sign(Signature& out) { out.text("f").number(sizeof(long double)); }
};

// Accepts any value of the underlying type. To restrict the values, declare `constexpr bool penstock_valid(E value)`
// next to the enum.
template <class T>
struct Coder<T, Kind::kEnum> {
  using Parts = Types<>;
  using Number = std::underlying_type_t<T>;
  static constexpr std::size_t kMinSize = sizeof(T);
  static void encode(const T& value, std::string& out) { Coder<Number>::encode(static_cast<Number>(value), out); }
  static bool decode(Decoder& in, T& out) {
    Number number{};
    if (!Coder<Number>::decode(in, number)) return false;
    out = static_cast<T>(number);
    if constexpr (requires { penstock_valid(out) ? 1 : 0; }) {
      return penstock_valid(out) || in.fail("invalid enum value: " + std::to_string(+number));
    }
    return true;
  }
  static void sign(Signature& out) { out.text("e").add<Number>(); }
};

// Throws std::invalid_argument if the message cannot be serialised, because a required proto2 field is missing or
// because it is larger than protobuf can read.
template <class T>
struct Coder<T, Kind::kMessage> {
  using Parts = Types<>;
  static constexpr std::size_t kMinSize = 8;
  static void encode(const T& value, std::string& out) {
    std::string bytes;
    if (!value.SerializeToString(&bytes) || bytes.size() > INT_MAX) {
      throw std::invalid_argument("a protobuf message could not be serialised");
    }
    Coder<std::uint64_t>::encode(bytes.size(), out);
    out += bytes;
  }
  static bool decode(Decoder& in, T& out) {
    std::size_t size = 0;
    std::string_view bytes;
    if (!in.length(size, 1) || !in.take(size, bytes)) return false;
    return (size <= INT_MAX && out.ParseFromArray(bytes.data(), static_cast<int>(size))) ||
           in.fail("a protobuf message could not be parsed");
  }
  static void sign(Signature& out) {
    out.text("m:");
    if constexpr (requires(const T& value) { std::string(value.GetTypeName()); }) {
      out.text(T().GetTypeName());
    }
  }
};

}  // namespace penstock::detail
