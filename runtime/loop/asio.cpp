// Compiles Asio once. Programs only compile its declarations, because penstock_asio_headers defines a macro for that.
//
// If other code in the program has a version of Asio with other layouts, the linker mixes the functions of both, and the
// program crashes. This file detects such code by *markers*: inline objects that only the other versions define.
#include <dlfcn.h>

#include <asio/impl/src.hpp>
#include <asio/version.hpp>
#include <cstdio>

// These are the names of a table of any_io_executor with g++ and with clang. It has changed between 1.24 and 1.27.
#define PENSTOCK_TABLE(end)                                                                                       \
  "_ZZN4asio9execution6detail17any_executor_base16object_fns_tableINS_10io_context19basic_executor_typeISaIvELm0" \
  "EEEEEPKNS2_10object_fnsEPNSt9enable_ifIXaantsr" end "5valueEvE4typeEE3fns"
#define PENSTOCK_TABLES_WITH(each, type)                               \
  each(1, PENSTOCK_TABLE("St7is_sameIT_vE5valuentsrSC_ISD_" type "E")) \
      each(2, PENSTOCK_TABLE("7is_sameIT_vEE5valuentsr7is_sameISC_" type "EE"))
#define PENSTOCK_OLD_TABLES(each) PENSTOCK_TABLES_WITH(each, "St10shared_ptrIvE")
#define PENSTOCK_NEW_TABLES(each) PENSTOCK_TABLES_WITH(each, "NS1_22shared_target_executorE")
#define PENSTOCK_BEFORE_1_20(each) each(3, "_ZN4asio6detail9schedulerC5ERNS_17execution_contextEib")
#define PENSTOCK_SINCE_1_33(each) each(4, "_ZTVN4asio14config_serviceE")
#define PENSTOCK_BEFORE_1_36(each) each(4, "_ZTVN4asio6detail12posix_thread4funcINS0_9scheduler15thread_functionEEE")

#if ASIO_VERSION < 102500
#define PENSTOCK_MARKERS(each) PENSTOCK_BEFORE_1_20(each) PENSTOCK_NEW_TABLES(each) PENSTOCK_SINCE_1_33(each)
#elif ASIO_VERSION < 102700
#define PENSTOCK_MARKERS(each) PENSTOCK_BEFORE_1_20(each) PENSTOCK_SINCE_1_33(each)
#elif ASIO_VERSION < 103300
#define PENSTOCK_MARKERS(each) PENSTOCK_BEFORE_1_20(each) PENSTOCK_OLD_TABLES(each) PENSTOCK_SINCE_1_33(each)
#elif ASIO_VERSION < 103600
#define PENSTOCK_MARKERS(each) PENSTOCK_BEFORE_1_20(each) PENSTOCK_OLD_TABLES(each)
#else
#define PENSTOCK_MARKERS(each) PENSTOCK_BEFORE_1_20(each) PENSTOCK_OLD_TABLES(each) PENSTOCK_BEFORE_1_36(each)
#endif

// The linker keeps only the first group of sections with a marker's name. If that is the group of the other code, it drops
// this one, and reports the long name in it as undefined.
#define PENSTOCK_ALARM(number) other_code_has_another_version_of_Asio_than_Penstock_##number
#define PENSTOCK_TEXT(name) #name
#define PENSTOCK_GROUP(name, marker)                                                                            \
  asm(".pushsection .rodata." PENSTOCK_TEXT(name) ",\"aG\",%progbits," marker ",comdat\n.globl " PENSTOCK_TEXT( \
      name) "\n.hidden " PENSTOCK_TEXT(name) "\n" PENSTOCK_TEXT(name) ": .byte 0\n.popsection");                \
  extern "C" const volatile char name;
#define PENSTOCK_CLAIM(number, marker) PENSTOCK_GROUP(PENSTOCK_ALARM(number), marker)
PENSTOCK_MARKERS(PENSTOCK_CLAIM)

namespace {

// The linker does not compare the groups of shared libraries. Such a library is harmless until it uses Asio.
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
