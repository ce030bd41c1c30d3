// FunctionCodec<F> encodes a function for a worker.
// - Pointers to functions and member functions are encoded as an offset in a module.
// - Lambdas and functors without pointers are encoded as the bytes of their captures, pointers to data members as their
//   bytes.
// - Functors with strings or containers are encoded as aggregates.
// - The library's own composed functions are encoded as the functions that they consist of.
#pragma once

#include <bit>
#include <cstdint>
#include <cstring>
#include <memory>
#include <new>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <typeinfo>
#include <utility>

#include "penstock/detail/calls/lambda_location.hpp"
#include "penstock/detail/codec/encoding.hpp"
#include "penstock/detail/codec/pointer_free.hpp"
#include "penstock/detail/invoke.hpp"
#include "penstock/detail/tasks/module.hpp"

namespace penstock::detail {

// A struct whose only member `made_of` is a std::tuple of functions. Messages show its kName if it has one, otherwise
// the name of its first function.
template <class F>
concept ComposedFunction = requires(const F& function) {
  std::tuple_size<decltype(function.made_of)>::value;
  F{function.made_of};
};

enum class Travel { kPointer, kMemberFunction, kBytes, kValue, kNot };

template <class F>
consteval Travel travel_of() {
  if constexpr (FunctionPointer<F>) {
    return Travel::kPointer;
  } else if constexpr (std::is_member_function_pointer_v<F>) {
    return Travel::kMemberFunction;
  } else if constexpr (TravelsAsBytes<F>) {
    return Travel::kBytes;
  } else if constexpr (kIs<F, std::tuple> || Encodable<F>) {  // the codec explains parts that it refuses
    return Travel::kValue;
  } else {
    return Travel::kNot;
  }
}

// The layout of a pointer to a member function in the Itanium C++ ABI, section 2.3.2: an address, or the index of a
// virtual function, and an offset for `this`.
struct MemberFunctionParts {
  std::uint64_t function = 0;
  std::int64_t adjustment = 0;

  bool is_virtual() const {
#if defined(__arm__) || defined(__aarch64__)
    return (adjustment & 1) != 0;
#else
    return (function & 1) != 0;
#endif
  }
};

// Holds one F or nothing. std::optional does not work with g++ 12: it checks whether a lambda with captures is
// assignable, after which the compiler no longer considers that lambda trivially copyable.
template <class F>
class Kept {
 public:
  Kept() = default;
  Kept(const Kept&) = delete;
  Kept& operator=(const Kept&) = delete;
  ~Kept() {
    if (function_ != nullptr) std::destroy_at(function_);
  }

  // Creates the function from the bytes of another one. Call only one of these functions, and only once.
  void from_bytes(const char* bytes) {
    std::memcpy(storage_, bytes, sizeof(F));
    function_ = std::launder(reinterpret_cast<F*>(storage_));
  }
  template <class... Args>
  F& emplace(Args&&... args) {
    return *(function_ = ::new (static_cast<void*>(storage_)) F(std::forward<Args>(args)...));
  }
  const F& get() const { return *function_; }

 private:
  alignas(F) unsigned char storage_[sizeof(F)];
  F* function_ = nullptr;
};

// A pointer to code, encoded as a CodeReference. Throws std::runtime_error if it is not in a module with a build-id.
PENSTOCK_EXPORT void encode_code(const void* code, std::string& out);
// Returns null and records an error if the code is not loaded here.
PENSTOCK_EXPORT const void* decode_code(Decoder& in);
// Records this error and returns false.
PENSTOCK_EXPORT bool code_not_loaded(Decoder& in);
// Returns the name of the code at the start of `encoded`.
PENSTOCK_EXPORT std::string name_of_encoded_code(std::string_view encoded);

// It compiles unless the function cannot be sent.
template <class F, Travel kTravel>
constexpr bool explain_function() {
  if constexpr (kTravel != Travel::kNot) {
    return true;
  } else if constexpr (loss_of<F>() != Loss::kNone || std::is_abstract_v<F>) {
    explain_rejection<F>();
  } else {
    // Only a constant expression can search a type for pointers.
    constexpr bool kIsOpaque = kBytewiseCopyable<F> && !__is_literal_type(F);
    static_assert(
        !kIsOpaque,
        "this function holds an object without a constexpr constructor, which cannot be checked for pointers. "
        "If it has none, wrap the function in penstock::trusted(). Otherwise pass the value as an extra argument.");
    static_assert(kIsOpaque || !kBytewiseCopyable<F>,
                  "this lambda captures a reference, a pointer or 'this', which means nothing in another "
                  "process. Capture by value or pass the value as an extra argument. If it captures only a "
                  "std::optional or a union of numbers, wrap it in penstock::trusted().");
    static_assert(kBytewiseCopyable<F>,
                  "this lambda captures something that cannot be copied byte for byte (std::string, "
                  "std::vector, ...). Pass it as an extra argument, or use a struct with operator().");
  }
  return true;
}

template <class F, class Functions>
struct ComposedFunctionCodec;

template <class F>
struct [[gnu::visibility("hidden")]] FunctionCodec {
  static constexpr Travel kTravel = travel_of<F>();
  static_assert(explain_function<F, kTravel>());

  // Throws std::runtime_error if the function is not in a module with a build-id.
  static void encode(const F& function, std::string& out) {
    if constexpr (kTravel == Travel::kPointer) {
      encode_code(reinterpret_cast<const void*>(function), out);
    } else if constexpr (kTravel == Travel::kMemberFunction) {
      static_assert(sizeof(F) == sizeof(MemberFunctionParts));
      const auto parts = std::bit_cast<MemberFunctionParts>(function);
      CodeReference reference{.build_id = {}, .offset = parts.function};
      if (!parts.is_virtual()) reference = reference_to_code(reinterpret_cast<const void*>(parts.function));
      penstock::encode(reference.build_id, out);
      penstock::encode(reference.offset, out);
      penstock::encode(parts.adjustment, out);
    } else if constexpr (kTravel == Travel::kBytes) {
      append_bytes(function, out);
    } else if constexpr (kTravel == Travel::kValue) {
      penstock::encode(function, out);
    }
  }

  static bool decode(Decoder& in, Kept<F>& out) {
    if constexpr (kTravel == Travel::kPointer) {
      const void* code = decode_code(in);
      out.emplace(reinterpret_cast<F>(const_cast<void*>(code)));
      return code != nullptr;
    } else if constexpr (kTravel == Travel::kMemberFunction) {
      CodeReference reference;
      MemberFunctionParts parts;
      if (!in.read(reference.build_id) || !in.read(reference.offset) || !in.read(parts.adjustment)) return false;
      parts.function = reference.offset;
      if (!reference.build_id.empty()) parts.function = reinterpret_cast<std::uint64_t>(find_code(reference));
      out.emplace(std::bit_cast<F>(parts));
      return parts.function != 0 || code_not_loaded(in);
    } else if constexpr (kTravel == Travel::kBytes) {
      char bytes[sizeof(F)] = {};
      if (!std::is_empty_v<F> && !in.bytes(bytes, sizeof bytes)) return false;
      out.from_bytes(bytes);
      return true;
    } else if constexpr (kTravel == Travel::kValue) {
      if constexpr (HasDefault<F>) {
        return in.read(out.emplace());
      } else {
        return in.read(out.emplace(detail::blank<F>()));
      }
    } else {
      return false;
    }
  }

  static std::string signature() {
    if constexpr (kTravel == Travel::kPointer || kTravel == Travel::kMemberFunction) return "[*]";
    if constexpr (kTravel == Travel::kValue) return "[" + signature_of<F>() + "]";
    if constexpr (std::is_empty_v<F>) return "";
    return "[" + std::to_string(sizeof(F)) + "]";
  }

  // Returns the name of the function at the start of `encoded`.
  static std::string name(std::string_view encoded) {
    if constexpr (kTravel == Travel::kPointer || kTravel == Travel::kMemberFunction) {
      return name_of_encoded_code(encoded);
    } else {
      static const std::string kName = name_of_class(typeid(Untrusted<F>), pretty_name<Untrusted<F>>());
      return kName;
    }
  }
};

template <class F, class... Part>
struct [[gnu::visibility("hidden")]] ComposedFunctionCodec<F, std::tuple<Part...>> {
  static void encode(const F& function, std::string& out) {
    detail::apply([&](const Part&... part) { (FunctionCodec<Part>::encode(part, out), ...); }, function.made_of);
  }
  static bool decode(Decoder& in, Kept<F>& out) {
    std::tuple<Kept<Part>...> parts;
    return detail::apply(
        [&](Kept<Part>&... part) {
          if (!(FunctionCodec<Part>::decode(in, part) && ...)) return false;
          out.emplace(F{{part.get()...}});
          return true;
        },
        parts);
  }
  static std::string signature() { return "[" + (std::string() + ... + FunctionCodec<Part>::signature()) + "]"; }
  static std::string name(std::string_view encoded) {
    if constexpr (requires { F::kName; }) {
      return F::kName;
    } else {
      return FunctionCodec<std::tuple_element_t<0, std::tuple<Part...>>>::name(encoded);
    }
  }
};

template <ComposedFunction F>
struct [[gnu::visibility("hidden")]] FunctionCodec<F> : ComposedFunctionCodec<F, decltype(F::made_of)> {};

}  // namespace penstock::detail
