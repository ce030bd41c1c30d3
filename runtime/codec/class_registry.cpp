#include "penstock/detail/codec/class_registry.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <stdexcept>
#include <string_view>

#include "penstock/detail/codec/encoding.hpp"
#include "penstock/detail/mutex.hpp"
#include "runtime/codec/type_names.hpp"

namespace penstock::detail {
namespace {

// Returns the FNV-1a hash of the members of a class. States contain it, so it must not change. Classes in unnamed
// namespaces may share their name, so the name of their file counts too.
std::uint64_t fingerprint_of(const ClassEntry& entry) {
  std::string text = entry.members();
  if (std::string_view(entry.type->name()).find("_GLOBAL__N") != std::string_view::npos) {
    const std::string_view path = entry.file;
    text += path.substr(path.rfind('/') + 1);
  }
  std::uint64_t hash = 0xCBF29CE484222325;
  for (const char letter : text) {
    if (letter != ' ') hash = (hash ^ static_cast<unsigned char>(letter)) * 0x100000001B3;
  }
  return hash;
}

struct KnownClass {
  // It is computed at its first use, because a Codec may need static objects for its signature.
  std::uint64_t fingerprint() {
    if (!cached) cached = fingerprint_of(*entry);
    return *cached;
  }

  const ClassEntry* entry;
  std::optional<std::uint64_t> cached = {};
};

struct KnownClasses {
  Mutex mutex;
  std::multimap<std::string_view, KnownClass> by_name PENSTOCK_GUARDED_BY(mutex);
};

KnownClasses& known_classes() {
  static auto& classes = *new KnownClasses;
  return classes;
}

}  // namespace

ClassRegistration::ClassRegistration(const ClassEntry* entry) : entry_(entry) {
  if (entry == nullptr) return;
  KnownClasses& classes = known_classes();
  const MutexLock lock(classes.mutex);
  classes.by_name.emplace(entry->type->name(), KnownClass{entry});
}

ClassRegistration::~ClassRegistration() {
  if (entry_ == nullptr) return;
  KnownClasses& classes = known_classes();
  const MutexLock lock(classes.mutex);
  auto [at, end] = classes.by_name.equal_range(entry_->type->name());
  while (at != end) at = at->second.entry == entry_ ? classes.by_name.erase(at) : std::next(at);
}

const ClassEntry* find_class(const std::type_info& type) {
  KnownClasses& classes = known_classes();
  const MutexLock lock(classes.mutex);
  for (auto [at, end] = classes.by_name.equal_range(type.name()); at != end; ++at) {
    if (*at->second.entry->type == type) return at->second.entry;
  }
  return nullptr;
}

std::vector<const ClassEntry*> registered_classes() {
  KnownClasses& classes = known_classes();
  const MutexLock lock(classes.mutex);
  std::vector<const ClassEntry*> entries;
  for (const auto& [name, known] : classes.by_name) entries.push_back(known.entry);
  return entries;
}

const ClassEntry& encode_class(const std::type_info& type, std::string& out) {
  const std::string_view name = type.name();
  KnownClasses& classes = known_classes();
  const MutexLock lock(classes.mutex);
  const auto [first, end] = classes.by_name.equal_range(name);
  auto own = first;
  while (own != end && *own->second.entry->type != type) ++own;
  if (own == end) {
    throw std::invalid_argument("an object behind a pointer cannot be encoded, because its class " +
                                readable_type(type.name()) +
                                " is unknown: add `PENSTOCK_CLASS(Name, a, b);` with its members to that class");
  }
  for (auto other = first; other != end; ++other) {
    if (*other->second.entry->type != type && other->second.fingerprint() == own->second.fingerprint()) {
      throw std::invalid_argument("two classes have the name " + readable_type(type.name()) +
                                  " and the same members: rename one, or move the class out of its unnamed namespace");
    }
  }
  encode_length(name.size(), out);
  out += name;
  encode(own->second.fingerprint(), out);
  return *own->second.entry;
}

const ClassEntry* decode_class(Decoder& in) {
  std::string_view name;
  std::uint64_t fingerprint = 0;
  if (!in.view(name) || !in.read(fingerprint)) return nullptr;
  KnownClasses& classes = known_classes();
  const MutexLock lock(classes.mutex);
  const auto [first, end] = classes.by_name.equal_range(name);
  for (auto at = first; at != end; ++at) {
    if (at->second.fingerprint() == fingerprint) return at->second.entry;
  }
  if (first != end) {
    in.fail("the members of the class " + readable_type(std::string(name)) +
            " have changed since it was encoded: restore its PENSTOCK_CLASS, and give the new class another name");
  } else {
    // The name is not demangled, because it comes from outside.
    constexpr std::size_t kMostShown = 200;
    std::string shown(name.substr(0, kMostShown));
    std::erase_if(shown, [](char letter) { return letter < ' ' || letter > '~'; });
    in.fail("the class with the mangled name " + shown +
            " is unknown in this program: link its code, with its PENSTOCK_CLASS");
  }
  return nullptr;
}

}  // namespace penstock::detail
