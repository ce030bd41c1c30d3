// Coders of types that consist of a fixed number of other types: aggregates, tuples, optionals, variants,
// time points, dates, complex numbers, bit sets and paths.
#pragma once

#include <chrono>
#include <memory>
#include <tuple>
#include <utility>

#include "penstock/detail/codec/coder.hpp"
#include "penstock/detail/codec/data_mask.hpp"
#include "penstock/detail/codec/packed_fields.hpp"
#include "penstock/detail/codec/pointer_free.hpp"
#include "penstock/detail/invoke.hpp"

namespace penstock::detail {

template <class T, class Visit>
[[gnu::always_inline]] inline auto visit_encoded_fields(T& value, const Visit& visit) {
  using Plain = std::remove_const_t<T>;
  if constexpr (Listed<Plain>) {
    return detail::apply(visit, detail::listed_members(const_cast<Plain&>(value)));
  } else if constexpr (InheritsList<Plain> && !HasFields<Plain>) {
    return detail::visit_encoded_fields(as_base<ListedBase<Plain>>(const_cast<Plain&>(value)), visit);
  } else if constexpr (HasFields<Plain>) {
    auto fields = Plain::penstock_fields(value);
    return detail::apply(visit, fields);
  } else if constexpr (has_packed_fields<Plain>(FieldTypes<Plain>())) {
    return detail::visit_packed_fields(value, visit, FieldTypes<Plain>());
  } else {
    return detail::visit_fields(value, visit);
  }
}

template <class Tuple>
struct PartsOf;
template <class... Ts>
struct PartsOf<std::tuple<Ts...>> {
  using Type = Types<std::remove_reference_t<Ts>...>;
};
template <class First, class Second>
struct PartsOf<std::pair<First, Second>> {
  using Type = Types<First, Second>;
};

// Its result type is the list of the types of the encoded fields.
template <class T>
consteval auto encoded_fields() {
  if constexpr (Listed<T>) {
    return typename PartsOf<decltype(detail::listed_members(std::declval<T&>()))>::Type();
  } else if constexpr (HasFields<T>) {
    return typename PartsOf<std::remove_cvref_t<FieldsOf<T>>>::Type();
  } else if constexpr (InheritsList<T>) {
    return encoded_fields<ListedBase<T>>();
  } else {
    return FieldTypes<T>();
  }
}

// Checks once for each class that PENSTOCK_CLASS has all members. A class with its own penstock_fields may leave some out.
template <class T>
void check_listed_members([[maybe_unused]] const T& value) {
  if constexpr (!HasFields<T> && PlainAggregate<T>) {
    // The fields of an aggregate can be counted, so none of them can hide where padding is possible.
    if (!is_miscounted<T>() &&
        std::tuple_size_v<decltype(ClassAccess::members(std::declval<T&>()))> < field_count<T>()) {
      refuse_short_list(layout_of<T>());
    }
  }
  if constexpr (!HasFields<T> || !(HasDefault<T> || HasPrivateDefault<T>) || !OwnsFields<T>) {
    [[maybe_unused]] static const bool kIsComplete =
        detail::visit_encoded_fields(value, [&]<class... Member>(Member&... member) {
          require_all_members(layout_of<T>(), std::addressof(value),
                              std::array<MemberPlace, sizeof...(Member)>{
                                  MemberPlace{std::addressof(member), sizeof(Member), alignof(Member)}...},
                              detail::data_mask<T>());
          return true;
        });
  }
}

template <class... Ts>
consteval bool any_has_settings(Types<Ts...>) {
  return (HasSettings<Ts> || ...);
}

template <class... Ts>
consteval std::size_t sum_of_min_sizes(Types<Ts...>) {
  return (std::size_t{0} + ... + Coder<Ts>::kMinSize);
}

struct EncodeEach {
  template <class... Ts>
  void operator()(const Ts&... values) const {
    (Coder<std::remove_cv_t<Ts>>::encode(values, out), ...);
  }
  std::string& out;
};

struct DecodeEach {
  template <class... Ts>
  bool operator()(Ts&... values) const {
    return (in.read(values) && ...);
  }
  Decoder& in;
};

template <class... Ts>
void sign_each(Signature& out, [[maybe_unused]] std::string_view separator, Types<Ts...>) {
  (out.add<Ts>().text(separator), ...);
}

template <class T>
struct Coder<T, Kind::kFields> {
  using Parts = decltype(encoded_fields<T>());
  static constexpr std::size_t kSum = sum_of_min_sizes(Parts{});
  static constexpr std::size_t kMinSize = kSum == 0 ? 1 : kSum;

  static constexpr bool kHasSettings = any_has_settings(Parts{});

  static void encode(const T& value, std::string& out) {
    if constexpr (kHasSettings && HasDefault<T>) {
      const T target = T();
      encode_for(value, std::addressof(target), out);
    } else {
      if constexpr (Listed<T>) detail::check_listed_members(value);
      if constexpr (kSum == 0) out.push_back('\0');
      detail::visit_encoded_fields(value, EncodeEach{out});
    }
  }
  static void encode_for(const T& value, const T* target, std::string& out) {
    if constexpr (Listed<T>) detail::check_listed_members(value);
    detail::visit_encoded_fields(value, [&](const auto&... field) {
      detail::visit_encoded_fields(*target,
                                   [&](const auto&... preset) { (detail::encode_for(field, preset, out), ...); });
    });
  }
  static bool decode(Decoder& in, T& out) {
    if constexpr (kSum == 0) {
      std::monostate nothing;
      return in.read(nothing);
    } else {
      return detail::visit_encoded_fields(out, DecodeEach{in});
    }
  }
  static void sign(Signature& out) {
    if (out.open(typeid(T))) return;
    out.text("{");
    sign_each(out, ";", Parts{});
    out.text("}");
    out.close();
  }
};

template <class T>
struct Coder<T, Kind::kTuple> {
  using Parts = typename PartsOf<T>::Type;
  static constexpr std::size_t kSum = sum_of_min_sizes(Parts{});
  static constexpr std::size_t kMinSize = kSum == 0 ? 1 : kSum;

  static void encode(const T& value, std::string& out) {
    if constexpr (kSum == 0) out.push_back('\0');
    detail::apply(EncodeEach{out}, value);
  }
  static bool decode(Decoder& in, T& out) {
    if constexpr (kSum == 0) {
      std::monostate nothing;
      return in.read(nothing);
    } else {
      return detail::apply(DecodeEach{in}, out);
    }
  }
  static void sign(Signature& out) {
    out.text("(");
    sign_each(out, ",", Parts{});
    out.text(")");
  }
};

template <class T>
struct Coder<T, Kind::kOptional> {
  using Element = typename T::value_type;
  using Parts = Types<Element>;
  static constexpr std::size_t kMinSize = 1;

  static void encode(const T& value, std::string& out) {
    out.push_back(value ? '\1' : '\0');
    if (!value) return;
    const Nesting level;
    Coder<Element>::encode(*value, out);
  }
  static bool decode(Decoder& in, T& out) {
    bool present = false;
    out.reset();
    if (!read_flag(in, present, "flag of an optional")) return false;
    if (!present) return true;
    if constexpr (HasDefault<Element>) {
      out.emplace();
    } else {
      out.emplace(detail::blank<Element>());
    }
    if (!in.enter() || !in.read(*out)) return false;
    in.leave();
    return true;
  }
  static void sign(Signature& out) { out.text("?").add<Element>(); }
};

template <class T>
struct Coder<T, Kind::kVariant>;

template <class... Ts>
struct Coder<std::variant<Ts...>, Kind::kVariant> {
  using T = std::variant<Ts...>;
  using Parts = Types<Ts...>;
  static constexpr std::size_t kMinSize = 2;  // the index and an alternative

  // A valueless variant is encoded, but the decoder refuses it.
  static void encode(const T& value, std::string& out) {
    static_assert(sizeof...(Ts) < 256, "a variant has at most 255 alternatives here.");
    out.push_back(static_cast<char>(value.index()));
    if (value.valueless_by_exception()) return;
    const Nesting level;
    std::visit([&](const auto& part) { Coder<std::remove_cvref_t<decltype(part)>>::encode(part, out); }, value);
  }
  static bool decode(Decoder& in, T& out) {
    std::uint8_t index = 0;
    if (!in.bytes(&index, 1)) return false;
    if (index >= sizeof...(Ts)) {
      return in.fail("invalid variant index: " + std::to_string(index) + " of " + std::to_string(sizeof...(Ts)));
    }
    if (!in.enter()) return false;
    const bool ok = decode_alternative(in, out, index, std::index_sequence_for<Ts...>{});
    in.leave();
    return ok;
  }
  static void sign(Signature& out) {
    out.text("|");
    sign_each(out, "|", Parts{});
  }

 private:
  template <std::size_t kIndex>
  static auto& emplace_blank(T& out) {
    using Part = std::variant_alternative_t<kIndex, T>;
    if constexpr (HasDefault<Part>) {
      return out.template emplace<kIndex>();
    } else {
      return out.template emplace<kIndex>(detail::blank<Part>());
    }
  }
  template <std::size_t... kIndex>
  static bool decode_alternative(Decoder& in, T& out, std::size_t index, std::index_sequence<kIndex...>) {
    return ((index == kIndex && in.read(emplace_blank<kIndex>(out))) || ...);
  }
};

template <class T>
struct Coder<T, Kind::kDuration> {
  using Number = typename T::rep;
  using Parts = Types<Number>;
  static constexpr std::size_t kMinSize = Coder<Number>::kMinSize;

  static void encode(const T& value, std::string& out) { Coder<Number>::encode(value.count(), out); }
  static bool decode(Decoder& in, T& out) {
    Number count{};
    if (!in.read(count)) return false;
    out = T(count);
    return true;
  }
  static void sign(Signature& out) {
    out.text("d(").add<Number>().text(",").number(T::period::num).text("/");
    out.number(T::period::den).text(")");
  }
};

template <class T>
struct Coder<T, Kind::kTimePoint> {
  using Span = typename T::duration;
  using Parts = Types<Span>;
  static constexpr std::size_t kMinSize = Coder<Span>::kMinSize;

  static void encode(const T& value, std::string& out) { Coder<Span>::encode(value.time_since_epoch(), out); }
  static bool decode(Decoder& in, T& out) {
    Span span{};
    if (!in.read(span)) return false;
    out = T(span);
    return true;
  }
  static void sign(Signature& out) { out.text("t(").add<Span>().text(")"); }
};

template <class T>
struct Coder<T, Kind::kComplex> {
  using Number = typename T::value_type;
  using Parts = Types<Number>;
  static constexpr std::size_t kMinSize = 2 * Coder<Number>::kMinSize;

  static void encode(const T& value, std::string& out) {
    Coder<Number>::encode(value.real(), out);
    Coder<Number>::encode(value.imag(), out);
  }
  static bool decode(Decoder& in, T& out) {
    Number real{};
    Number imaginary{};
    if (!in.read(real) || !in.read(imaginary)) return false;
    out = T(real, imaginary);
    return true;
  }
  static void sign(Signature& out) { out.text("z(").add<Number>().text(")"); }
};

// Encoded as memory. Invalid dates such as the 30th of February are accepted; ok() recognises them.
template <class T>
struct Coder<T, Kind::kCalendar> {
  using Parts = Types<>;
  static constexpr std::size_t kMinSize = sizeof(T);

  static void encode(const T& value, std::string& out) { append_bytes(value, out); }
  static bool decode(Decoder& in, T& out) { return in.bytes(&out, sizeof out); }
  // State files contain these texts. They are the names that released versions have taken from the compiler.
  static void sign(Signature& out) {
    using namespace std::chrono;
    out.text("NSt6chrono")
        .text(std::is_same_v<T, year_month_day> ? "14year_month_dayE"
              : std::is_same_v<T, year>         ? "4yearE"
              : std::is_same_v<T, month>        ? "5monthE"
              : std::is_same_v<T, day>          ? "3dayE"
              : std::is_same_v<T, weekday>      ? "7weekdayE"
              : std::is_same_v<T, year_month>   ? "10year_monthE"
                                                : "9month_dayE");
  }
};

template <std::size_t kBits>
struct Coder<std::bitset<kBits>, Kind::kBits> {
  using T = std::bitset<kBits>;
  using Parts = Types<>;
  static constexpr std::size_t kMinSize = sizeof(T);

  static void encode(const T& value, std::string& out) {
    out.append(reinterpret_cast<const char*>(&value), sizeof value);
  }
  static bool decode(Decoder& in, T& out) {
    if (!in.bytes(&out, sizeof out)) return false;
    out &= T().set();  // clears unused bits
    return true;
  }
  static void sign(Signature& out) { out.text("b").number(kBits); }
};

// Encodes the bytes of the path, which need not be UTF-8.
template <class T>
struct Coder<T, Kind::kPath> {
  using Text = typename T::string_type;
  using Parts = Types<Text>;
  static constexpr std::size_t kMinSize = Coder<Text>::kMinSize;

  static void encode(const T& value, std::string& out) { Coder<Text>::encode(value.native(), out); }
  static bool decode(Decoder& in, T& out) {
    Text text;
    if (!in.read(text)) return false;
    out = T(std::move(text));
    return true;
  }
  static void sign(Signature& out) { out.text("p"); }
};

}  // namespace penstock::detail
