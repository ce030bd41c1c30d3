// Measures the memory of a benchmark's own process.
#pragma once

#include <fstream>
#include <string>

// Returns the most memory that the process has had so far. getrusage() would include that of the parent before exec().
inline long own_peak_kib() {
  std::ifstream status("/proc/self/status");
  long peak = 0;
  for (std::string word; status >> word;) {
    if (word == "VmHWM:") status >> peak;
  }
  return peak;
}
