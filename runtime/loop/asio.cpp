// Compiles Asio once. Programs only compile its declarations, because penstock_asio_headers defines a macro for that.
#include <asio/impl/src.hpp>
#include <asio/version.hpp>

// If other code in the program has its own version of Asio, the linker mixes the functions of both, and the program crashes.
// So this file takes a name that only the other versions define, and gives it to a thread-local variable. The linker
// refuses that mismatch, and prints the text of the section .gnu.warning.
#define PENSTOCK_REFUSE_ASIO_WITH(symbol)                                                                 \
  asm(".pushsection .tbss.another_version_of_Asio_than_that_of_Penstock,\"awT\",%nobits\n"                \
      ".globl " #symbol "\n.type " #symbol ",%tls_object\n" #symbol                                       \
      ":\n.zero 1\n.popsection\n"                                                                         \
      ".pushsection .gnu.warning." #symbol                                                                \
      "\n"                                                                                                \
      ".string \"this file has another version of Asio than Penstock. Compile both with the same one\"\n" \
      ".popsection")

#if ASIO_VERSION < 103300
PENSTOCK_REFUSE_ASIO_WITH(_ZTVN4asio14config_serviceE);                             // since 1.33
PENSTOCK_REFUSE_ASIO_WITH(_ZN4asio6detail9schedulerC1ERNS_17execution_contextEib);  // before 1.20
#elif ASIO_VERSION >= 103600
PENSTOCK_REFUSE_ASIO_WITH(_ZTVN4asio6detail12posix_thread4funcINS0_9scheduler15thread_functionEEE);
#endif
