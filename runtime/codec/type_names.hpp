// Names types in the error messages of the codec.
#pragma once

#include <cxxabi.h>

#include <cstdlib>
#include <memory>
#include <string>

namespace penstock::detail {

// Returns the readable form of the result of std::type_info::name(), or that name itself.
inline std::string readable_type(const std::string& mangled) {
  const std::unique_ptr<char, void (*)(void*)> text(abi::__cxa_demangle(mangled.c_str(), nullptr, nullptr, nullptr),
                                                    &std::free);
  return text ? text.get() : mangled;
}

}  // namespace penstock::detail
