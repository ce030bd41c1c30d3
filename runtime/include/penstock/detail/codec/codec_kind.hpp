// Chooses how a type is encoded. Tasks, states and exchanges all follow this choice.
#pragma once

#include "penstock/detail/codec/loss.hpp"
#include "penstock/detail/codec/shapes.hpp"

namespace penstock::detail {

enum class Kind {
  kUser,    // Codec<T> is specialised
  kFields,  // has PENSTOCK_CLASS or penstock_fields, or is an aggregate
  kUnit,    // has no contents: std::monostate, empty structs
  kBool,
  kNumber,
  kEnum,
  kArray,     // T[n], std::array
  kSequence,  // vector, deque, list, forward_list, basic_string and similar containers
  kSet,
  kMap,
  kOptional,
  kPointer,  // std::unique_ptr, std::shared_ptr
  kVariant,
  kTuple,  // std::tuple, std::pair
  kDuration,
  kTimePoint,
  kCalendar,  // std::chrono::year_month_day and its parts
  kComplex,
  kBits,  // std::bitset
  kPath,
  kSharedArray,  // penstock::Array
  kMessage,      // a protobuf message, or a class with the same functions
  kFunction,     // a pointer to a function
  kRandom,       // an engine or a distribution of <random>
  kError,        // the data of a standard exception
  kRejected,
};

template <class T>
consteval Kind kind_of_class() {
  if constexpr (std::is_same_v<T, std::monostate>) return Kind::kUnit;
  if constexpr (View<T>) return Kind::kRejected;
  if constexpr (kIsStdArray<T>) return Kind::kArray;
  if constexpr (kIs<T, std::optional>) return Kind::kOptional;
  if constexpr (kIs<T, std::unique_ptr> || kIs<T, std::shared_ptr>) {
    return OwningPointer<T> ? Kind::kPointer : Kind::kRejected;
  }
  if constexpr (kIs<T, Array>) return Kind::kSharedArray;
  if constexpr (kIs<T, std::variant>) return Kind::kVariant;
  if constexpr (kIs<T, std::tuple> || kIs<T, std::pair>) return Kind::kTuple;
  if constexpr (ComplexLike<T>) return Kind::kComplex;
  if constexpr (kIsBitset<T>) return Kind::kBits;
  if constexpr (Calendar<T>) return Kind::kCalendar;
  if constexpr (PathLike<T>) return Kind::kPath;
  if constexpr (MessageLike<T>) return Kind::kMessage;
  if constexpr (MapLike<T>) return Kind::kMap;
  if constexpr (SetLike<T>) return Kind::kSet;
  if constexpr (SequenceLike<T>) return Kind::kSequence;
  if constexpr (RandomLike<T>) return Kind::kRandom;
  if constexpr (StandardError<T>) return Kind::kError;
  if constexpr (PlainAggregate<T>) return std::is_empty_v<T> ? Kind::kUnit : Kind::kFields;
  return Kind::kRejected;
}

template <class T>
consteval Kind kind_of() {
  if constexpr (!std::is_object_v<T> || std::is_const_v<T> || std::is_volatile_v<T>) {
    return Kind::kRejected;
  } else if constexpr (HasCodec<T>) {
    return Kind::kUser;
  } else if constexpr (Listed<T>) {
    return loss_of<T>() == Loss::kNone ? Kind::kFields : Kind::kRejected;
  } else if constexpr (loss_of<T>() != Loss::kNone) {
    return Kind::kRejected;
  } else if constexpr (HasFields<T> || InheritsList<T>) {
    return std::default_initializable<T> ? Kind::kFields : Kind::kRejected;
  } else if constexpr (std::is_same_v<T, bool>) {
    return Kind::kBool;
  } else if constexpr (std::is_arithmetic_v<T> || std::is_same_v<T, std::byte>) {
    return Kind::kNumber;
  } else if constexpr (FixedEnum<T>) {
    return Kind::kEnum;
  } else if constexpr (FunctionPointer<T>) {
    return Kind::kFunction;
  } else if constexpr (std::is_bounded_array_v<T>) {
    return Kind::kArray;
  } else if constexpr (kIsDuration<T>) {
    return Kind::kDuration;
  } else if constexpr (kIs<T, std::chrono::time_point>) {
    return Kind::kTimePoint;
  } else if constexpr (std::is_class_v<T>) {
    return kind_of_class<T>();
  } else {
    return Kind::kRejected;
  }
}

}  // namespace penstock::detail
