// A library that counts as an installed package, so Penstock does not read its code.
#pragma once

// Returns whether the path exists.
bool package_finds(const char* path);
// The same, with the symbol that gfortran gives to a procedure of a module.
bool fortran_finds(const char* path) asm("__files_MOD_finds");
// The same, with a symbol that begins like those of memcpy() and memset().
bool member_finds(const char* path) asm("member_finds");
