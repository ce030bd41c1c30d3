// Puts each alarm into a group of sections that has the name of its marker. The linker keeps only the first group of a name.
// If that is the group of other code, it reports the alarm as undefined. mold 1.10 would abort if this file also used the alarms.
#include "runtime/loop/other_asio.hpp"

// NOLINTBEGIN(cppcoreguidelines-macro-usage)
#define PENSTOCK_TEXT(name) #name
#define PENSTOCK_GROUP(name, marker)                                                                            \
  asm(".pushsection .rodata." PENSTOCK_TEXT(name) ",\"aG\",%progbits," marker ",comdat\n.globl " PENSTOCK_TEXT( \
      name) "\n.hidden " PENSTOCK_TEXT(name) "\n" PENSTOCK_TEXT(name) ": .byte 0\n.popsection");
#define PENSTOCK_CLAIM(number, marker) PENSTOCK_GROUP(PENSTOCK_ALARM(number), marker)
// NOLINTEND(cppcoreguidelines-macro-usage)

PENSTOCK_MARKERS(PENSTOCK_CLAIM)
