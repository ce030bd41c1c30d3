// Makes the compiler warn if the state of accumulate() is too small for the results of its function, as when a sum of
// doubles starts from 0. It is no error, because the program is right if the results happen to fit.
#pragma once

// Compilers hide warnings in the headers of installed libraries. The line marker makes the rest of this file an
// ordinary header again, and the pragma keeps -Wpedantic from complaining about the marker.
// clang-format off
#pragma GCC system_header
# 10 __FILE__
// clang-format on

namespace penstock::detail {

template <class State>
[[deprecated(
    "the function of accumulate() or keyed_accumulate() returns a floating-point state, but the state is an "
    "integer, as the start value is: start from 0.0 instead of 0, or return an integer")]] consteval void
loses_fractions() {}

template <class State>
[[deprecated(
    "the function of accumulate() or keyed_accumulate() returns a wider integer than the state, which would "
    "overflow: give a start value of the type that the function returns, or return the type of the "
    "state")]] consteval void
loses_bits() {}

// accumulate_check.hpp calls this for the function of each such node. C++ has no static_assert that only warns, so it
// calls one of the deprecated functions above, whose message is the warning.
template <class State, bool kLosesFractions, bool kLosesBits>
consteval void warn_of_state() {
  if constexpr (kLosesFractions) loses_fractions<State>();
  if constexpr (kLosesBits) loses_bits<State>();
}

}  // namespace penstock::detail
