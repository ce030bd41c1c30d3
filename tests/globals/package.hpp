// A library that counts as an installed package, so Penstock does not read its code.
#pragma once

// Returns whether the path exists.
bool package_finds(const char* path);
