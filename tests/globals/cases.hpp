// Serial programs with global variables. They do not include Penstock, so that they compile quickly with each set of options.
#pragma once

#include <map>
#include <string>

struct Case {
  void (*prepare)(int round);  // the work of main() before each round of tasks
  long (*task)(long input);
  void (*set_up)(int round) = nullptr;  // the remedy for a refusal
};

const std::map<std::string, Case>& cases();

// These are in a shared library.
extern int factor_of_library;
void set_offset_of_library(int offset);
long apply_library(long input);
