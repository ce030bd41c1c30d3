#include "penstock/interval.hpp"

#include <cstdio>
#include <string>

namespace penstock {
namespace {

[[noreturn]] void refuse(std::string_view what, const char* allowed, Duration time) {
  char seconds[32];
  std::snprintf(seconds, sizeof seconds, "%g", std::chrono::duration<double>(time).count());
  throw Error(std::string(what) + " must " + allowed + ", but is " + seconds + " s");
}

}  // namespace

Duration Interval::positive(std::string_view what) const {
  if (*this <= zero()) refuse(what, "be positive", *this);
  return *this;
}

Duration Interval::not_negative(std::string_view what) const {
  if (*this < zero()) refuse(what, "not be negative", *this);
  return *this;
}

}  // namespace penstock
