// Loads the shared library of simdjson at run time and forwards calls to it, so that it cannot clash with another
// simdjson in the user's program. If simdjson is not a shared library, there is nothing to do.
#include "runtime/formats/json/private_simdjson.hpp"

#ifndef PENSTOCK_SHARED_SIMDJSON

void penstock::detail::load_simdjson() {}

#else

#include <dlfcn.h>

#include <string>

#include "penstock/error.hpp"

namespace penstock::detail {
namespace {

// The mangled name of simdjson::get_active_implementation().
constexpr const char* kSimdjsonActive = "_ZN8simdjson25get_active_implementationEv";

// Loads the library so that it uses its own functions, even if the program has another simdjson.
void* open_simdjson(const char* name) {
  if (void* const loaded = ::dlopen(name, RTLD_NOW | RTLD_NOLOAD)) return loaded;
#ifdef RTLD_DEEPBIND
  if (::dlsym(RTLD_DEFAULT, kSimdjsonActive) != nullptr) {  // the program has another simdjson
    // Sanitizers refuse RTLD_DEEPBIND. A new namespace works too, but loads the C library again.
    const bool has_sanitizer = ::dlsym(RTLD_DEFAULT, "__sanitizer_set_report_path") != nullptr;
    return has_sanitizer ? ::dlmopen(LM_ID_NEWLM, name, RTLD_NOW) : ::dlopen(name, RTLD_NOW | RTLD_DEEPBIND);
  }
#endif
  return ::dlopen(name, RTLD_NOW | RTLD_LOCAL);
}

void* loaded_or_throw(void* result) {
  if (result != nullptr) return result;
  const char* const why = ::dlerror();
  throw Unavailable(std::string("cannot read JSON without the library simdjson: ") + (why != nullptr ? why : ""));
}

// Loads the library once: by its file name if the system finds that, or else from the path that the build has found.
// The name is a text of its own, because conda shortens that path when it installs the package.
void* simdjson_library() {
  static void* const library = [] {
    void* const by_name = open_simdjson(PENSTOCK_SIMDJSON_NAME);
    return by_name != nullptr ? by_name : loaded_or_throw(open_simdjson(PENSTOCK_SHARED_SIMDJSON));
  }();
  return library;
}

template <class Function>
Function* simdjson_function(const char* name) {
  return reinterpret_cast<Function*>(loaded_or_throw(::dlsym(simdjson_library(), name)));
}

}  // namespace

void load_simdjson() { simdjson::get_active_implementation(); }

}  // namespace penstock::detail

// The inline code of simdjson refers only to these functions of the library. Each forwards to the loaded copy.
namespace simdjson {

using penstock::detail::simdjson_function;

internal::atomic_ptr<const implementation>& get_active_implementation() {
  static auto* const call = simdjson_function<decltype(get_active_implementation)>(penstock::detail::kSimdjsonActive);
  return call();
}

char* internal::to_chars(char* first, const char* last, double value) {
  static auto* const call =
      simdjson_function<char*(char*, const char*, double)>("_ZN8simdjson8internal8to_charsEPcPKcd");
  return call(first, last, value);
}

double internal::from_chars(const char* first) noexcept {
  return simdjson_function<double(const char*)>("_ZN8simdjson8internal10from_charsEPKc")(first);
}

double internal::from_chars(const char* first, const char* end) noexcept {
  return simdjson_function<double(const char*, const char*)>("_ZN8simdjson8internal10from_charsEPKcS2_")(first, end);
}

}  // namespace simdjson

#endif
