// Coders of arrays and containers. Containers are encoded as the number of elements followed by the elements, arrays
// without the number.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <iterator>
#include <string>
#include <utility>

#include "penstock/detail/codec/coder.hpp"
#include "penstock/detail/codec/comparators.hpp"
#include "penstock/detail/codec/container_settings.hpp"
#include "penstock/detail/codec/payload.hpp"

namespace penstock::detail {

template <class T>
void encode_run(const T* values, std::size_t count, std::string& out) {
  const auto* const begin = reinterpret_cast<const char*>(values);
  const std::size_t size = count * sizeof(T);
  if (size < LargeRuns::kLeast || !LargeRuns::note({begin, size}, out)) out.append(begin, size);
}

inline void encode_length(std::size_t length, std::string& out) { Coder<std::uint64_t>::encode(length, out); }

// Almost every program needs these, so they are compiled once.
PENSTOCK_EXPORT void encode_string(const std::string& text, std::string& out);
PENSTOCK_EXPORT bool decode_string(Decoder& in, std::string& out);

// Also works for std::forward_list, which has no size().
template <class T>
std::size_t count_of(const T& values) {
  if constexpr (requires { values.size(); }) {
    return values.size();
  } else {
    return static_cast<std::size_t>(std::distance(values.begin(), values.end()));
  }
}

// Throws std::invalid_argument if a container has settings that the receiver would lack. If the class around it gives
// `target` settings, the receiver gets these too.
template <class T>
void check_settings(const T& values, const T* target) {
  const auto compare = [](const T& whole) {
    return detail::compare_settings(whole, [&](T& fresh) {
      std::string bytes;
      Coder<T>::encode(whole, bytes);
      Decoder in(bytes);
      return Coder<T>::decode(in, fresh) && count_of(fresh) == count_of(whole);
    });
  };
  if (target == std::addressof(values) || (target != nullptr && compare(*target) != Settings::kSame)) return;
  report_settings(compare(values), typeid(T));
}

// The functions that sets and maps share.
template <class T>
struct KeyedCoder {
  static constexpr bool kHasSettings = MayHaveSettings<T> || has_comparator_state<T>();

  static void encode_head(const T& values, [[maybe_unused]] const T* target, std::string& out) {
    if constexpr (has_comparator_state<T>()) {
      Comparators<T>::encode_length(values, target, out);
    } else {
      encode_length(values.size(), out);
    }
    if constexpr (MayHaveSettings<T>) detail::check_settings(values, target);
  }
  static bool decode_head(Decoder& in, [[maybe_unused]] T& out, std::size_t& count, std::size_t min_size) {
    if constexpr (has_comparator_state<T>()) {
      return Comparators<T>::decode_length(in, out, count, min_size);
    } else {
      return in.length(count, min_size);
    }
  }
};

template <class T>
struct Coder<T, Kind::kArray> {
  using Element = std::remove_reference_t<decltype(*std::begin(std::declval<T&>()))>;
  using Parts = Types<Element>;
  static constexpr std::size_t kCount = sizeof(T) / sizeof(Element);
  static constexpr bool kEmpty = std::is_same_v<T, std::array<Element, 0>>;
  static constexpr std::size_t kMinSize = kEmpty ? 1 : kCount * Coder<Element>::kMinSize;

  static void encode(const T& values, std::string& out) {
    if constexpr (kEmpty) {
      out.push_back('\0');
    } else if constexpr (Raw<Element>) {
      encode_run(std::data(values), kCount, out);
    } else {
      for (const Element& value : values) Coder<Element>::encode(value, out);
    }
  }
  static bool decode(Decoder& in, T& out) {
    if constexpr (kEmpty) {
      std::monostate nothing;
      return in.read(nothing);
    } else if constexpr (Raw<Element>) {
      return in.bytes(std::data(out), sizeof out);
    } else {
      return std::all_of(std::begin(out), std::end(out), [&](Element& value) { return in.read(value); });
    }
  }
  static void sign(Signature& out) { out.number(kEmpty ? 0 : kCount).text("[").add<Element>().text("]"); }
};

// Whether the encoding of a T is its memory.
template <class T>
inline constexpr bool kIsPlainBytes = Raw<T>;
template <class T, std::size_t kSize>
inline constexpr bool kIsPlainBytes<std::array<T, kSize>> =
    kSize > 0 && kIsPlainBytes<T> && !HasCodec<std::array<T, kSize>>;

template <class T>
struct Coder<T, Kind::kSequence> {
  using Element = typename T::value_type;
  using Parts = Types<Element>;
  static constexpr std::size_t kMinSize = 8;
  static constexpr bool kRun = kIsPlainBytes<Element> && requires(T& t) {
    { t.data() } -> std::same_as<Element*>;
    t.resize(1);
  };
  // The language allows reading any memory through these types, so the bytes can be assigned without zeroing memory
  // first.
  static constexpr bool kBytes = kRun && (std::is_same_v<Element, char> || std::is_same_v<Element, unsigned char> ||
                                          std::is_same_v<Element, std::byte>);

  static constexpr bool kHasSettings = MayHaveSettings<T>;

  static void encode(const T& values, std::string& out) { encode_for(values, nullptr, out); }
  [[gnu::always_inline]] static void encode_for(const T& values, [[maybe_unused]] const T* target, std::string& out) {
    if constexpr (OwnedString<T>) return encode_string(values, out);
    if constexpr (kHasSettings) detail::check_settings(values, target);
    encode_length(count_of(values), out);
    if constexpr (kRun) {
      encode_run(values.data(), values.size(), out);
    } else if constexpr (std::is_reference_v<decltype(*values.begin())>) {
      const Nesting level;
      for (const auto& value : values) Coder<Element>::encode(value, out);
    } else {
      const Nesting level;
      const LargeRuns::Noting none;
      for (const auto& value : values) Coder<Element>::encode(value, out);
    }
  }

  static bool decode(Decoder& in, T& out) {
    if constexpr (OwnedString<T>) return decode_string(in, out);
    std::size_t count = 0;
    if (!in.length(count, Coder<Element>::kMinSize)) return false;
    if constexpr (kBytes) {
      std::string_view bytes;
      if (!in.take(count, bytes)) return false;
      const auto* first = reinterpret_cast<const Element*>(bytes.data());
      out.assign(first, first + count);
      return true;
    } else if constexpr (kRun) {
      if (count * sizeof(Element) >= LargeRuns::kLeast) return decode_large(in, out, count);
      out.resize(count);
      return in.bytes(out.data(), count * sizeof(Element));
    } else {
      if (!in.enter()) return false;
      const bool ok = decode_elements(in, out, count);
      in.leave();
      return ok;
    }
  }

  static void sign(Signature& out) {
    if constexpr (OwnedString<T>) {
      out.text("s");
    } else {
      out.text("[").add<Element>().text("]");
    }
  }

 private:
  // Does not zero the memory first if the numbers are aligned, as they are in shared memory.
  static bool decode_large(Decoder& in, T& out, std::size_t count) {
    std::string_view bytes;
    if (!in.take(count * sizeof(Element), bytes)) return false;
    if constexpr (requires(const Element* first) { out.assign(first, first); }) {
      if (reinterpret_cast<std::uintptr_t>(bytes.data()) % alignof(Element) == 0) {
        const auto* first = reinterpret_cast<const Element*>(bytes.data());
        out.assign(first, first + count);
        return true;
      }
    }
    out.resize(count);
    std::memcpy(out.data(), bytes.data(), bytes.size());
    return true;
  }

  static bool decode_elements(Decoder& in, T& out, std::size_t count) {
    out.clear();
    // The announced count may be wrong, so never reserve more than the remaining bytes could hold.
    if constexpr (requires { out.reserve(count); }) {
      out.reserve(std::min(count, in.left() / sizeof(Element) + 1));
    }
    if constexpr (requires { out.emplace_after(out.before_begin()); }) {
      auto last = out.before_begin();
      for (; count > 0; --count) {
        if constexpr (HasDefault<Element>) {
          last = out.emplace_after(last);
        } else {
          last = out.emplace_after(last, detail::blank<Element>());
        }
        if (!in.read(*last)) return false;
      }
    } else if constexpr (HasDefault<Element> && requires {
                           { out.emplace_back() } -> std::same_as<Element&>;
                         }) {
      for (; count > 0; --count) {
        if (!in.read(out.emplace_back())) return false;
      }
    } else {
      for (; count > 0; --count) {
        auto value = detail::blank<Element>();
        if (!in.read(value)) return false;
        out.push_back(std::move(value));
      }
    }
    return true;
  }
};

template <class T>
struct Coder<T, Kind::kSet> : KeyedCoder<T> {
  using Element = typename T::value_type;
  using Parts = Types<Element>;
  static constexpr std::size_t kMinSize = 8;

  static void encode(const T& values, std::string& out) { encode_for(values, nullptr, out); }
  static void encode_for(const T& values, const T* target, std::string& out) {
    KeyedCoder<T>::encode_head(values, target, out);
    const Nesting level;
    for (const Element& value : values) Coder<Element>::encode(value, out);
  }
  static bool decode(Decoder& in, T& out) {
    std::size_t count = 0;
    if (!KeyedCoder<T>::decode_head(in, out, count, Coder<Element>::kMinSize) || !in.enter()) return false;
    out.clear();
    for (; count > 0; --count) {
      auto value = detail::blank<Element>();
      if (!in.read(value)) return false;
      out.emplace_hint(out.end(), std::move(value));
    }
    in.leave();
    return true;
  }
  static void sign(Signature& out) { out.text("<").add<Element>().text(">"); }
};

template <class T>
struct Coder<T, Kind::kMap> : KeyedCoder<T> {
  using Key = typename T::key_type;
  using Mapped = typename T::mapped_type;
  using Parts = Types<Key, Mapped>;
  static constexpr std::size_t kMinSize = 8;

  static void encode(const T& values, std::string& out) { encode_for(values, nullptr, out); }
  static void encode_for(const T& values, const T* target, std::string& out) {
    KeyedCoder<T>::encode_head(values, target, out);
    const Nesting level;
    for (const auto& [key, mapped] : values) {
      Coder<Key>::encode(key, out);
      Coder<Mapped>::encode(mapped, out);
    }
  }
  static bool decode(Decoder& in, T& out) {
    std::size_t count = 0;
    if (!KeyedCoder<T>::decode_head(in, out, count, Coder<Key>::kMinSize + 1) || !in.enter()) return false;
    out.clear();
    for (; count > 0; --count) {
      auto key = detail::blank<Key>();
      auto mapped = detail::blank<Mapped>();
      if (!in.read(key) || !in.read(mapped)) return false;
      out.emplace_hint(out.end(), std::move(key), std::move(mapped));
    }
    in.leave();
    return true;
  }
  static void sign(Signature& out) { out.text("<").add<Key>().text(":").template add<Mapped>().text(">"); }
};

}  // namespace penstock::detail
