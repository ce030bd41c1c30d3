// The encoding of a type in a snapshot, for code that does not depend on that type.
#pragma once

#include <cstddef>
#include <string>
#include <type_traits>
#include <typeinfo>

#include "penstock/detail/codec/storable.hpp"
#include "penstock/detail/graph/inlet.hpp"

namespace penstock {
class SavedState;
}

namespace penstock::detail {

// The functions are null if the type cannot be stored.
struct StoredType {
  const std::type_info* info;
  std::string (*signature)() = nullptr;
  void (*write)(const void* value, std::string& out) = nullptr;
  bool (*read)(Decoder& in, void* value) = nullptr;
  // Only for recorded_type():
  void* (*make)() = nullptr;
  void (*free)(void* value) = nullptr;
  void (*push)(Upstreams& inlet, void* value, Delivery& delivery) = nullptr;

  bool is_encoded = false;  // see kIsEncodedElement
};

// True for the elements of distributed streams, whose values are encoded already.
template <class T>
inline constexpr bool kIsEncodedElement = false;

// The base class of the nodes that give such elements to local nodes.
class EncodedElements {
 public:
  virtual std::string element_signature() const = 0;
  // Empty for elements without keys.
  virtual std::string key_signature() const = 0;
  // Saves or loads one element.
  virtual void transfer(void* element, SavedState& saved, std::size_t slot) = 0;

 protected:
  ~EncodedElements() = default;
};

template <class T>
struct StoredCalls {
  static void write(const void* value, std::string& out) { Coder<T>::encode(*static_cast<const T*>(value), out); }
  static bool read(Decoder& in, void* value) { return Coder<T>::decode(in, *static_cast<T*>(value)); }
  static void* make() { return new T(); }
  static void free(void* value) { delete static_cast<T*>(value); }
  static void push(Upstreams& inlet, void* value, Delivery& delivery) {
    static_cast<Inlet<T>&>(inlet).push(std::move(*static_cast<T*>(value)), delivery);
  }
};

template <class T>
StoredType stored_type() {
  if constexpr (kIsEncodedElement<T>) {
    return {.info = &typeid(T), .is_encoded = true};
  } else if constexpr (is_storable<T>()) {
    return {&typeid(T), &signature_of<T>, &StoredCalls<T>::write, &StoredCalls<T>::read};
  } else {
    return {&typeid(T)};
  }
}

// For the elements of an input with several upstreams, which a snapshot records.
template <class T>
StoredType recorded_type() {
  StoredType type = stored_type<T>();
  if constexpr (kIsEncodedElement<T> || is_storable<T>()) {
    type.push = &StoredCalls<T>::push;
    type.make = &StoredCalls<T>::make;
    type.free = &StoredCalls<T>::free;
  }
  return type;
}

template <class T>
std::string stored_signature() {
  if constexpr (is_storable<T>()) {
    return signature_of<T>();
  } else {
    return "?";
  }
}

}  // namespace penstock::detail
