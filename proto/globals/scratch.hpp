// While a task waits for other tasks, further ones run in its process. This keeps the intermediate values that the waiting
// task has in global variables.
#pragma once

#include <string>
#include <vector>

#include "globals.pb.h"
#include "proto/globals/modules.hpp"

namespace penstock::proto_globals {

// The values of some variables at the beginning of a wait.
class Scratch {
 public:
  void add(const Variable& variable, const v1::GlobalVariable& message);
  // Gives the variables these values back. Returns why that is not possible, or an empty text.
  std::string restore() const;

 private:
  struct Saved {
    const Variable* variable;
    v1::GlobalVariable::Type type;  // UNKNOWN unless it is a constructed string or vector
    bool was_constructed;
    bool was_written;  // it differed from its baseline
    std::string bytes;
    std::string elements;  // of a string or a vector
  };

  static bool has_changed(const Saved& saved);
  static bool can_restore(const Saved& saved);

  std::vector<Saved> saved_;
  bool is_complete_ = true;
};

}  // namespace penstock::proto_globals
