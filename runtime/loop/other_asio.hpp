// If other code in a program has a version of Asio with other layouts, the linker mixes the functions of both, and the program
// crashes. Penstock detects such code by *markers*: inline objects that only the other versions define.
// PENSTOCK_MARKERS(each) calls a macro with a number and the symbol of each marker.
#pragma once

#include <asio/version.hpp>

// NOLINTBEGIN(cppcoreguidelines-macro-usage,bugprone-macro-parentheses): the assembler needs these texts as literals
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

// other_asio.cpp defines a byte with this name for each marker, which the linker drops if it meets that marker.
#define PENSTOCK_ALARM(number) other_code_has_another_version_of_Asio_than_Penstock_##number
// NOLINTEND(cppcoreguidelines-macro-usage,bugprone-macro-parentheses)
