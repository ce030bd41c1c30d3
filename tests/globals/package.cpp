#include "package.hpp"

#include <unistd.h>

bool package_finds(const char* path) { return access(path, F_OK) == 0; }
bool fortran_finds(const char* path) { return package_finds(path); }
bool member_finds(const char* path) { return package_finds(path); }
