// Decides which functions can be sent as the bytes of their captures.
#pragma once

#include <cstddef>
#include <cstring>
#include <string>
#include <type_traits>
#include <utility>

namespace penstock {

namespace detail {

template <std::size_t kSize>
struct Bytes {
  unsigned char data[kSize];
};

template <std::size_t kSize>
constexpr Bytes<kSize> kZeros{};

}  // namespace detail

// True for types without pointers, references and virtual functions. It works because a bit_cast that creates one is
// not a constant expression. Wrongly false for types with a union, such as std::optional, and for std::complex with
// clang.
template <class F>
concept PointerFree = std::is_trivially_copyable_v<F> && (std::is_empty_v<F> || requires {
                        typename std::bool_constant<((void)__builtin_bit_cast(F, detail::kZeros<sizeof(F)>), true)>;
                      });

namespace detail {

// Trivially copyable, for lambdas, which cannot be assigned. After is_trivially_copy_assignable, g++ 12 gives a wrong
// answer to is_trivially_copyable.
template <class F>
inline constexpr bool kBytewiseCopyable =
    std::is_trivially_copy_constructible_v<F> && std::is_trivially_destructible_v<F>;

}  // namespace detail

// See trusted().
template <class F>
struct Trusted {
  static_assert(std::is_trivially_copyable_v<F>,
                "trusted() copies byte for byte, and this function cannot be copied that way. Pass what it "
                "captures as an extra argument, or use a struct with operator().");
  F function;

  template <class... Args>
    requires std::is_invocable_v<const F&, Args...>
  decltype(auto) operator()(Args&&... args) const {
    return function(std::forward<Args>(args)...);
  }
};

// For captures that the compiler wrongly takes for pointers, such as std::optional<int>. The caller guarantees that the
// captures can be copied byte for byte.
template <class F>
Trusted<F> trusted(F function) {
  return Trusted<F>{std::move(function)};
}

namespace detail {

template <class F>
inline constexpr bool kIsTrusted = false;
template <class F>
inline constexpr bool kIsTrusted<Trusted<F>> = true;

template <class F>
struct UntrustedType {
  using Type = F;
};
template <class F>
struct UntrustedType<Trusted<F>> {
  using Type = F;
};
template <class F>
using Untrusted = typename UntrustedType<F>::Type;

template <class F>
concept TravelsAsBytes =
    PointerFree<F> || std::is_member_object_pointer_v<F> || (kIsTrusted<F> && std::is_trivially_copyable_v<F>);

#if !__has_builtin(__builtin_clear_padding)
// Without the builtin, bit_cast finds padding: reading padding is not a constant expression.
template <class F>
consteval unsigned char byte_of_zero(std::size_t index) {
  const F zero = __builtin_bit_cast(F, kZeros<sizeof(F)>);
  return __builtin_bit_cast(Bytes<sizeof(F)>, zero).data[index];
}

template <class F, std::size_t kIndex>
concept HasMeaning = requires { typename std::integral_constant<unsigned char, byte_of_zero<F>(kIndex)>; };

template <class F, std::size_t... kIndex>
void clear_padding(char* bytes, std::index_sequence<kIndex...>) {
  ((HasMeaning<F, kIndex> ? void() : void(bytes[kIndex] = 0)), ...);
}
#endif

// Appends the bytes of `function`, with padding set to zero. Padding would leak stack contents, and equal captures
// would give different bytes.
template <TravelsAsBytes F>
void append_bytes(const F& function, std::string& out) {
  if constexpr (!std::is_empty_v<F>) {
    alignas(F) char bytes[sizeof(F)];
    std::memcpy(bytes, &function, sizeof(F));
#if __has_builtin(__builtin_clear_padding)
    __builtin_clear_padding(reinterpret_cast<F*>(bytes));
#else
    // Without a constexpr constructor, no byte could be read, and all would count as padding.
    if constexpr (PointerFree<F> && __is_literal_type(F)) {
      clear_padding<F>(bytes, std::make_index_sequence<sizeof(F)>{});
    }
#endif
    out.append(bytes, sizeof(F));
  }
}

}  // namespace detail

}  // namespace penstock
