// Defines PENSTOCK_CLASS, which codec.hpp describes, and the table of the classes that have it. An object behind a pointer
// to its base is encoded with the name of its class and a fingerprint of its members. Both stay the same in a new build.
#pragma once

#include <exception>
#include <memory>
#include <string>
#include <type_traits>
#include <typeinfo>

#include "penstock/detail/codec/blank.hpp"
#include "penstock/detail/codec/coder.hpp"
#include "penstock/detail/export.hpp"

namespace penstock::detail {

// An exception with a nested cause, as std::throw_with_nested() throws it. The cause is the exception being handled.
template <class E>
struct WithCause : E, std::nested_exception {
  explicit WithCause(E&& error) : E(std::move(error)) {}
};

// Returns an exception_ptr to `error`. With `has_cause`, call it while the cause is being handled.
template <class E>
std::exception_ptr exception_from(E error, [[maybe_unused]] bool has_cause) {
  try {
    if constexpr (std::is_class_v<E> && !std::is_final_v<E> && !std::is_base_of_v<std::nested_exception, E>) {
      if (has_cause) throw WithCause<E>(std::move(error));
    }
    throw std::move(error);  // NOLINT(misc-throw-by-value-catch-by-reference)
  } catch (...) {
    return std::current_exception();
  }
}

// The functions of a registered class. Each `object` is the address of a whole object of that class.
struct ClassEntry {
  const std::type_info* type;
  const char* file;
  std::string (*members)();  // their names and their signature
  void (*encode)(const void* object, std::string& out);
  bool (*decode)(Decoder& in, void* object);
  void* (*make)();
  void (*destroy)(void* object);
  std::shared_ptr<void> (*share)(void* object);  // takes the ownership
  // Moves the object into an exception. Returns null for a class that cannot be thrown.
  std::exception_ptr (*to_exception)(void* object, bool has_cause);
};

// Keeps a class in the table while it exists, which is as long as its program or library is loaded. Thread-safe.
class PENSTOCK_EXPORT ClassRegistration {
 public:
  explicit ClassRegistration(const ClassEntry* entry);
  ClassRegistration(const ClassRegistration&) = delete;
  ClassRegistration& operator=(const ClassRegistration&) = delete;
  ~ClassRegistration();

 private:
  const ClassEntry* const entry_;
};

// Returns null if the class has no PENSTOCK_CLASS.
PENSTOCK_EXPORT const ClassEntry* find_class(const std::type_info& type);
// Appends the name and the fingerprint of a class. Throws std::invalid_argument if it has no PENSTOCK_CLASS, or if
// another class has the same name and fingerprint.
PENSTOCK_EXPORT const ClassEntry& encode_class(const std::type_info& type, std::string& out);
// Returns null and records an error if this program has no such class, or if its members differ.
PENSTOCK_EXPORT const ClassEntry* decode_class(Decoder& in);
// Returns all classes that decode_class() can return.
PENSTOCK_EXPORT std::vector<const ClassEntry*> registered_classes();

template <class T>
std::string names_of_members() {
  if constexpr (HasListedBase<T>) {
    return names_of_members<ListedBase<T>>() + ";" + ClassAccess::text<T>().members;
  } else {
    return ClassAccess::text<T>().members;
  }
}

template <class T>
struct [[gnu::visibility("hidden")]] RegisteredClass {
  static std::string members() {
    return names_of_members<T>() + Signature::of([](Signature& out) { Coder<T>::sign(out); });
  }
  static void encode(const void* object, std::string& out) { Coder<T>::encode(*static_cast<const T*>(object), out); }
  static bool decode(Decoder& in, void* object) { return Coder<T>::decode(in, *static_cast<T*>(object)); }
  static void* make() { return new T(detail::blank<T>()); }
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdelete-non-virtual-dtor"
  static void destroy(void* object) { delete static_cast<T*>(object); }
#pragma GCC diagnostic pop
  static std::shared_ptr<void> share(void* object) { return std::shared_ptr<T>(static_cast<T*>(object), &destroy); }
  static std::exception_ptr to_exception([[maybe_unused]] void* object, [[maybe_unused]] bool has_cause) {
    if constexpr (std::is_move_constructible_v<T>) {
      return detail::exception_from(std::move(*static_cast<T*>(object)), has_cause);
    } else {
      return nullptr;
    }
  }

  // Returns null for a class that can only be a base.
  static const ClassEntry* entry() {
    if constexpr (std::is_abstract_v<T> || !std::is_destructible_v<T>) {
      return nullptr;
    } else {
      static const ClassEntry kEntry = {
          &typeid(T), ClassAccess::text<T>().file, &members, &encode, &decode, &make, &destroy, &share, &to_exception};
      return &kEntry;
    }
  }
  static ClassRegistration registration;
};
template <class T>
ClassRegistration RegisteredClass<T>::registration(entry());

// Naming a registration here makes the compiler instantiate it, at the end of the source file.
template <ClassRegistration* kRegistration>
struct ClassAnchor {};

}  // namespace penstock::detail

// NOLINTBEGIN(bugprone-macro-parentheses): Name is a type
#define PENSTOCK_CLASS(Name, ...)                                                                                 \
  friend struct ::penstock::detail::ClassAccess;                                                                  \
  [[maybe_unused]] friend ::penstock::detail::ClassTag<Name> penstock_class(Name*,                                \
                                                                            ::penstock::detail::ClassTag<Name>) { \
    return {};                                                                                                    \
  }                                                                                                               \
  template <class PenstockTie>                                                                                    \
  auto penstock_tie([[maybe_unused]] PenstockTie penstock_all) {                                                  \
    if constexpr (requires { penstock_all(__VA_ARGS__); }) {                                                      \
      return penstock_all(__VA_ARGS__);                                                                           \
    } else {                                                                                                      \
      return ::penstock::detail::explain_untied_member<PenstockTie>();                                            \
    }                                                                                                             \
  }                                                                                                               \
  [[maybe_unused]] auto penstock_members() { return penstock_tie(::penstock::detail::TieMembers()); }             \
  [[maybe_unused]] static constexpr ::penstock::detail::ClassText penstock_text() {                               \
    return {"" #__VA_ARGS__, __FILE__};                                                                           \
  }                                                                                                               \
  static_assert(sizeof(::penstock::detail::ClassAnchor<&::penstock::detail::RegisteredClass<Name>::registration>) != 0)
// NOLINTEND(bugprone-macro-parentheses)
