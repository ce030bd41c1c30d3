// The shared library of products.cpp. Tests build it with other factors.

extern "C" [[gnu::visibility("default")]] int factor() { return FACTOR; }
