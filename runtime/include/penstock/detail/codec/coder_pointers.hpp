// Coders of std::unique_ptr, std::shared_ptr and pointers to functions. An object begins with a PointerTag. That of a
// shared_ptr is followed by the number of the object (shared_objects.hpp), and that of a derived class by its name.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <type_traits>
#include <typeinfo>

#include "penstock/detail/codec/class_registry.hpp"
#include "penstock/detail/codec/coder.hpp"
#include "penstock/detail/codec/shared_objects.hpp"

namespace penstock::detail {

enum class PointerTag : std::uint8_t {
  kNull,
  kObject,   // The object has the type that the pointer names.
  kNamed,    // The name of its class comes before the object.
  kEarlier,  // The object has been decoded already.
};

// Whether an object of exactly this type can be encoded. A polymorphic base need not be, if all objects are derived.
template <class Element>
consteval bool is_concrete() {
  if constexpr (!Complete<Element>) {
    return true;
  } else if constexpr (!std::is_polymorphic_v<Element>) {
    return true;
  } else if constexpr (std::is_abstract_v<Element> || Listed<Element>) {
    return false;
  } else {
    return kind_of<Element>() != Kind::kRejected;
  }
}

template <class T>
struct Coder<T, Kind::kPointer> {
  using Element = std::remove_const_t<typename T::element_type>;
  static constexpr bool kIsConcrete = is_concrete<Element>();
  using Parts = std::conditional_t<kIsConcrete, Types<Element>, Types<>>;
  static constexpr std::size_t kMinSize = 1;

  static void encode(const T& value, std::string& out) {
    if (!value) return out.push_back(static_cast<char>(PointerTag::kNull));
    const Element& object = *value;
    const bool is_named = !kIsConcrete || typeid(object) != typeid(Element);
    const PointerTag tag = is_named ? PointerTag::kNamed : PointerTag::kObject;
    if constexpr (SharedPointer<T>) {
      const Sharing sharing(out);
      auto& entry = sharing.objects().enter({value, detail::whole_object(object)}, typeid(object));
      out.push_back(static_cast<char>(entry.is_complete ? PointerTag::kEarlier : tag));
      Coder<std::uint32_t>::encode(entry.number, out);
      if (!entry.is_complete) encode_object(object, is_named, out);
      entry.is_complete = true;
    } else {
      out.push_back(static_cast<char>(tag));
      encode_object(object, is_named, out);
    }
  }

  static bool decode(Decoder& in, T& out) {
    std::uint8_t byte = 0;
    out.reset();
    if (!in.bytes(&byte, 1)) return false;
    const auto tag = static_cast<PointerTag>(byte);
    if (tag == PointerTag::kNull) return true;
    const bool is_valid = (tag == PointerTag::kObject && kIsConcrete) ||
                          (tag == PointerTag::kNamed && std::is_polymorphic_v<Element>) ||
                          (tag == PointerTag::kEarlier && SharedPointer<T>);
    if (!is_valid) return invalid_flag(in, "flag of a pointer", byte);
    if constexpr (SharedPointer<T>) {
      return decode_shared(in, tag, out);
    } else {
      return decode_unique(in, tag, out);
    }
  }

  // The signature of a polymorphic class is only "^", because each object names its own class.
  static void sign(Signature& out) {
    out.text(SharedPointer<T> ? "&" : "*");
    if constexpr (kIsConcrete) {
      out.add<Element>();
    } else {
      out.text("^");
    }
  }

 private:
  static void encode_object(const Element& object, [[maybe_unused]] bool is_named, std::string& out) {
    const Nesting level;
    if constexpr (std::is_polymorphic_v<Element>) {
      if (is_named) return encode_class(typeid(object), out).encode(detail::whole_object(object), out);
    }
    if constexpr (kIsConcrete) Coder<Element>::encode(object, out);
  }

  // `entry` is null for an object of the type Element.
  static bool decode_object(Decoder& in, const ClassEntry* entry, void* object) {
    if (!in.enter()) return false;
    bool ok = entry != nullptr && entry->decode(in, object);
    if constexpr (kIsConcrete) {
      if (entry == nullptr) ok = in.read(*static_cast<Element*>(object));
    }
    in.leave();
    return ok;
  }

  static bool decode_unique(Decoder& in, PointerTag tag, T& out) {
    if constexpr (std::is_polymorphic_v<Element>) {
      if (tag == PointerTag::kNamed) {
        const ClassEntry* const entry = decode_class(in);
        if (entry == nullptr) return false;
        if (!std::has_virtual_destructor_v<Element> && *entry->type != typeid(Element)) {
          return in.fail("a std::unique_ptr cannot own a derived object: give its base class a virtual destructor");
        }
        void* const object = entry->make();
        out.reset(static_cast<Element*>(base_of_object(in, object, *entry->type, typeid(Element))));
        if (!out) entry->destroy(object);
        return out && decode_object(in, entry, object);
      }
    }
    if constexpr (kIsConcrete) out.reset(new Element(detail::blank<Element>()));
    return decode_object(in, nullptr, const_cast<Element*>(out.get()));
  }

  static bool decode_shared(Decoder& in, PointerTag tag, T& out) {
    std::uint32_t number = 0;
    if (!in.read(number)) return false;
    const ClassEntry* const entry = tag == PointerTag::kNamed ? decode_class(in) : nullptr;
    DecodedObject made;
    if (tag == PointerTag::kEarlier) made = recall_object(in, number);
    if (entry != nullptr) made = {entry->share(entry->make()), entry->type};
    if constexpr (kIsConcrete) {
      // NOLINTNEXTLINE(modernize-make-shared): that would move the object
      if (tag == PointerTag::kObject)
        made = {std::shared_ptr<Element>(new Element(detail::blank<Element>())), &typeid(Element)};
    }
    void* const base = made.object ? base_of_object(in, made.object.get(), *made.type, typeid(Element)) : nullptr;
    if (base == nullptr) return false;
    out = T(made.object, static_cast<Element*>(base));
    if (tag == PointerTag::kEarlier) return true;
    if (!decode_object(in, entry, made.object.get())) return false;
    // Only a complete object gets its number, so no bytes can make a cycle.
    remember_object(in, number, std::move(made));
    return true;
  }
};

// The layer of tasks defines these two functions, because it knows the loaded modules. A function is encoded as the
// build-id of its module and its offset there, so another build refuses it. Null is allowed.
PENSTOCK_EXPORT void encode_function_pointer(const void* code, std::string& out);
PENSTOCK_EXPORT bool decode_function_pointer(Decoder& in, const void*& code);

template <class T>
struct Coder<T, Kind::kFunction> {
  using Parts = Types<>;
  static constexpr std::size_t kMinSize = 1;

  static void encode(T function, std::string& out) {
    encode_function_pointer(reinterpret_cast<const void*>(function), out);
  }
  static bool decode(Decoder& in, T& out) {
    const void* code = nullptr;
    if (!decode_function_pointer(in, code)) return false;
    out = reinterpret_cast<T>(const_cast<void*>(code));
    return true;
  }
  static void sign(Signature& out) { out.text("x:").text(typeid(T).name()).text(":"); }
};

}  // namespace penstock::detail
