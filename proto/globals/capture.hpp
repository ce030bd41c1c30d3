// Turns the present value of a variable into a message. It never changes a word because that looks like an address. Such a
// word travels as it is, and the worker makes sure that a task which follows it is refused (traps.hpp).
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "globals.pb.h"
#include "proto/globals/reach.hpp"

namespace penstock::proto_globals {

struct Capture {
  v1::GlobalVariable message;  // without the use of the variable
  Trace trace;
  std::vector<Range> blocks;  // to which the variable itself points, and which travel with it
  std::vector<Word> targets;  // the addresses in it that are the same in all processes
  bool is_refused = false;
  bool looks_locked = false;  // it may contain a locked mutex
};

// Workers keep some initial values themselves, such as large ones. `was_changed` says that a set-up may have replaced theirs.
Capture capture(const Variable& variable, const Use& use, bool was_changed);

// Returns how many words of the variable point into the block.
std::size_t count_pointers(const Variable& variable, Range block);

// Returns the call that sends a variable.
std::string line_of_set_up(const std::string& name);
// Returns the error for a variable that cannot be sent, with the line of set_up() that sends it.
std::string cannot_be_sent(const v1::GlobalVariable& variable);

}  // namespace penstock::proto_globals
