// The limit of every wait in the tests.
#pragma once

#include <chrono>

namespace penstock {

// Detects a hang, so it must allow for a busy machine and a sanitizer. No test that passes may wait for it to expire.
// A timeout that must not end the wait instead has to be longer, such as an hour.
inline constexpr std::chrono::seconds kDeadline{120};

}  // namespace penstock
