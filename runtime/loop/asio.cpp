// Compiles Asio once. Programs only compile its declarations, because penstock_asio_headers defines a macro for that.
#include <dlfcn.h>

#include <asio/impl/src.hpp>
#include <cstdio>

#include "runtime/loop/other_asio.hpp"

#define PENSTOCK_DECLARE(number, marker) \
  extern "C" [[gnu::visibility("hidden")]] const volatile char PENSTOCK_ALARM(number);
PENSTOCK_MARKERS(PENSTOCK_DECLARE)

namespace {

// Using the alarms makes the linker refuse another Asio. It does not see one in a shared library, which is harmless until it
// runs, and so gets only a warning.
[[gnu::constructor]] void warn_of_asio_in_shared_libraries() {
#define PENSTOCK_IS_LOADED(number, marker) || PENSTOCK_ALARM(number) != 0 || dlsym(RTLD_DEFAULT, marker) != nullptr
  if (false PENSTOCK_MARKERS(PENSTOCK_IS_LOADED)) {
    std::fputs(
        "penstock: a shared library exports another version of Asio than Penstock's, so this program may crash. "
        "Compile "
        "both with the same version, or that library with -fvisibility=hidden\n",
        stderr);
  }
  dlerror();  // the program must not see the errors of this search
}

}  // namespace
