// The build includes this file into each source of Penstock's libraries. It notes where the code and the variables of that
// source begin and end, so that they can be told from those of the user in a stripped program. The assembler puts
// subsection 1 after everything that the compiler writes. Module::is_marked() reads the notes.
#pragma once

#define PENSTOCK_MARK_SECTION(name)                   \
  ".pushsection " name                                \
  "\n"                                                \
  "1:\n"                                              \
  ".subsection 1\n"                                   \
  "2:\n"                                              \
  ".popsection\n"                                     \
  ".pushsection penstock_ranges, \"aR\", %progbits\n" \
  ".balign 4\n"                                       \
  ".long 1b - .\n"                                    \
  ".long 2b - .\n"                                    \
  ".popsection\n"

asm(PENSTOCK_MARK_SECTION(".text") PENSTOCK_MARK_SECTION(".data") PENSTOCK_MARK_SECTION(".bss"));

#undef PENSTOCK_MARK_SECTION
