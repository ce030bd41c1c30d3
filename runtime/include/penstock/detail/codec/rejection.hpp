// Explains why a type cannot be encoded. Each text names the cause and a remedy.
#pragma once

#include <functional>
#include <memory>
#include <type_traits>

#include "penstock/detail/codec/codec_kind.hpp"

// The compiler and persist() both show these texts, and static_assert takes only literals.
#define PENSTOCK_FURTHER_MEMBERS                                                                                  \
  "this class has further members besides its container, path, number or message, which would be lost: list its " \
  "members with `PENSTOCK_CLASS(Name, a, b);` in the class, or specialise penstock::Codec"
#define PENSTOCK_INHERITED_LIST                                                                                   \
  "this derived class inherits the list of fields of its base, so its own members would be lost: list them with " \
  "`PENSTOCK_CLASS(Name, a, b);` in the derived class"
#define PENSTOCK_COPIED_FIELDS                                                                                       \
  "penstock_fields returns copies, so the decoded fields would be lost: take `auto& t`, and return references with " \
  "std::tie(t.a, t.b)"
#define PENSTOCK_MISCOUNTED                                                                                           \
  "the fields of this struct cannot be counted, because `{}` does not initialise one of them: list its members with " \
  "`PENSTOCK_CLASS(Name, a, b);` in the struct"

namespace penstock::detail {

// Returns the cause and the remedy, without a full stop. Returns null for Loss::kNone.
constexpr const char* text_of_loss(Loss loss) {
  return loss == Loss::kFurtherMembers  ? PENSTOCK_FURTHER_MEMBERS
         : loss == Loss::kInheritedList ? PENSTOCK_INHERITED_LIST
         : loss == Loss::kCopiedFields  ? PENSTOCK_COPIED_FIELDS
         : loss == Loss::kMiscounted    ? PENSTOCK_MISCOUNTED
                                        : nullptr;
}

template <Loss kLoss>
constexpr bool explain() {
  static_assert(kLoss != Loss::kFurtherMembers, PENSTOCK_FURTHER_MEMBERS);
  static_assert(kLoss != Loss::kInheritedList, PENSTOCK_INHERITED_LIST);
  static_assert(kLoss != Loss::kCopiedFields, PENSTOCK_COPIED_FIELDS);
  static_assert(kLoss != Loss::kMiscounted, PENSTOCK_MISCOUNTED);
  return true;
}

// It compiles unless T is abstract. Tasks call it before they store an argument, which would cause an obscure error.
template <class T>
constexpr bool explain_abstract() {
  static_assert(!std::is_abstract_v<T>,
                "an abstract class cannot be sent through a reference: pass a std::shared_ptr<Base>, and add "
                "`PENSTOCK_CLASS(Name, a, b);` to each derived class.");
  return true;
}

// Instantiated only for types that cannot be encoded, to explain the reason.
template <class T>
constexpr void explain_rejection() {
  using U = std::remove_cvref_t<T>;
  constexpr bool kNever = !std::is_same_v<T, T>;
  constexpr bool kHandle =
      std::is_pointer_v<U> || kIs<U, std::shared_ptr> || kIs<U, std::weak_ptr> || kIs<U, std::unique_ptr>;
  constexpr bool kAggregate = std::is_aggregate_v<U> && !std::is_union_v<U>;
  constexpr Loss kLoss = loss_of<U>();
  if constexpr (std::is_reference_v<T> || std::is_const_v<T> || std::is_volatile_v<T>) {
    static_assert(kNever, "a reference or const value cannot be decoded into: use the plain type.");
  } else if constexpr (View<U>) {
    static_assert(kNever,
                  "std::string_view, std::span and std::reference_wrapper refer to memory of this "
                  "process: use std::string, std::vector or the value itself.");
  } else if constexpr (kHandle) {
    static_assert(kNever,
                  "a pointer means nothing in another process: use the value itself, std::optional, std::shared_ptr "
                  "or std::unique_ptr (of one object, with the default deleter).");
  } else if constexpr (std::is_member_pointer_v<U> || kIs<U, std::function>) {
    static_assert(kNever,
                  "a std::function or a pointer to a member cannot be sent as a value: use a pointer to a plain "
                  "function, or a struct with operator().");
  } else if constexpr (std::is_enum_v<U>) {
    static_assert(kNever,
                  "an enum without a fixed underlying type cannot be checked when it is decoded: "
                  "declare it `enum E : int`, or specialise penstock::Codec.");
  } else if constexpr (std::is_union_v<U>) {
    static_assert(kNever, "a union does not say which member is alive: use std::variant.");
  } else if constexpr (std::is_abstract_v<U>) {
    explain_abstract<U>();
  } else if constexpr (kLoss != Loss::kNone) {
    explain<kLoss>();
  } else if constexpr ((kAggregate || HasFields<U> || InheritsList<U>)&&!std::default_initializable<U>) {
    static_assert(
        kNever,
        "type has no default constructor: values are decoded into a default-constructed object. Give every "
        "field a default, or add `PENSTOCK_CLASS(Name, a, b);` with the members, which must not be references.");
  } else if constexpr (kAggregate && HasBase<U>) {
    static_assert(kNever,
                  "an aggregate with a base class; add `static auto penstock_fields(auto& t) { "
                  "return std::tie(t.a, t.b); }` to it, with the fields of the base.");
  } else if constexpr (kAggregate) {
    static_assert(kNever,
                  "type has more than 32 fields; add `static auto penstock_fields(auto& t) { return "
                  "std::tie(t.a, t.b); }` to it, or group its fields.");
  } else {
    static_assert(kNever,
                  "type is not an aggregate and has no serialiser; add `PENSTOCK_CLASS(Name, a, b);` with its members "
                  "to it. If you cannot edit the type, specialise penstock::Codec for it. penstock/codecs/ has "
                  "headers for OpenCV, Eigen and nlohmann::json.");
  }
}

}  // namespace penstock::detail

#undef PENSTOCK_FURTHER_MEMBERS
#undef PENSTOCK_INHERITED_LIST
#undef PENSTOCK_COPIED_FIELDS
#undef PENSTOCK_MISCOUNTED
