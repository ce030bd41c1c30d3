// A library with a global object whose destructor prints a line.
#include <cstdio>

namespace {

struct Farewell {
  Farewell() = default;
  Farewell(const Farewell&) = delete;
  Farewell& operator=(const Farewell&) = delete;
  ~Farewell() { std::puts("the plugin's destructor has run"); }
};
const Farewell farewell;

}  // namespace
