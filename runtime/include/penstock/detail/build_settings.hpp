// A program and Penstock's libraries share objects and inline functions. This header stops the build if a setting of the
// program changes their layout, because the program would link and then crash.
#pragma once

#include <asio/detail/config.hpp>
#include <asio/detail/thread_info_base.hpp>
#include <asio/version.hpp>
#include <version>

#include "absl/base/config.h"

#ifndef __GLIBCXX__
#error "Penstock needs libstdc++: do not compile with -stdlib=libc++."
#endif
#ifndef __cpp_exceptions
#error "Penstock needs exceptions: do not compile with -fno-exceptions."
#endif
#ifndef __cpp_rtti
#error "Penstock needs run-time type information: do not compile with -fno-rtti."
#endif

#if defined(__SANITIZE_THREAD__) || defined(ABSL_HAVE_THREAD_SANITIZER)
#define PENSTOCK_HAS_THREAD_SANITIZER
#endif

// The build of the libraries generates this header. It compares the macros of this file with theirs: see
// deploy/cmake/library_settings.cmake.
#if __has_include("penstock/detail/library_settings.hpp") && !defined(PENSTOCK_RECORDS_SETTINGS)
#include "penstock/detail/library_settings.hpp"
#endif

// X11 has macros with the names of two classes of Abseil.
#pragma push_macro("True")
#pragma push_macro("False")
#undef True
#undef False
#include "absl/functional/any_invocable.h"
#pragma pop_macro("False")
#pragma pop_macro("True")

namespace penstock::detail {

// The compiler has no macro for the options that change this layout.
struct LayoutProbe {
  enum Kind { kOnly };  // NOLINT(performance-enum-size,cppcoreguidelines-use-enum-class): it shows the usual size
  char first;
  void* second;
};
static_assert(sizeof(LayoutProbe::Kind) == sizeof(int), "Penstock cannot be compiled with -fshort-enums.");
static_assert(sizeof(LayoutProbe) == 2 * sizeof(void*),
              "Penstock cannot be compiled with -fpack-struct, or while a #pragma pack applies.");

}  // namespace penstock::detail
