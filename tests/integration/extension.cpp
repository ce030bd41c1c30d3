// A library that contains Penstock, and that extension_test.py loads into Python with ctypes.
#include <unistd.h>

#include <cstdlib>
#include <exception>
#include <iostream>
#include <optional>
#include <penstock/penstock.hpp>
#include <string>

#include "extension_table.hpp"

namespace {

// Shows what a task sees: an initialised library, a process of its own, and the environment of its client.
std::string describe(int number) {
  const char* const preload = std::getenv("LD_PRELOAD");  // NOLINT(concurrency-mt-unsafe): nothing sets it
  return std::to_string(factor_from_table() * number) + " " + std::to_string(getpid()) + " " +
         (preload != nullptr ? preload : "-");
}

std::optional<penstock::Client>& client() {
  static std::optional<penstock::Client> own;
  return own;
}

}  // namespace

// Prints the result of one task, or the error. The first call starts a cluster, through a command unless that is empty.
extern "C" [[gnu::visibility("default")]] void run_task(const char* through) {
  try {
    std::optional<penstock::Client>& own = client();
    if (!own) own = penstock::Client::from_environment({.workers = 1, .through = through, .dashboard = false});
    std::cout << own->submit(describe, 21).get() << '\n' << std::flush;
  } catch (const std::exception& error) {
    std::cout << error.what() << '\n' << std::flush;
  }
}
