// Keeps track of which values the variables of a worker process have got from its client.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "globals.pb.h"
#include "proto/globals/modules.hpp"
#include "proto/globals/values.hpp"

namespace penstock::proto_globals {

// A variable of a plan, as this process has it.
struct SentVariable {
  const v1::GlobalVariable* message;
  const Variable* variable;
};

// Writes each value once, so the changes of tasks last until the client changes the variable. Not thread-safe.
class Installer {
 public:
  // Finds the variable. Returns null if this process lacks its module.
  const Variable* find(const v1::GlobalVariable& message);

  bool has(const SentVariable& sent) const;
  // Returns whether the variable has the value of another plan, which a running task may need.
  bool has_other(const SentVariable& sent) const { return states_.contains(sent.variable) && !has(sent); }
  // Returns why the variable cannot get its value, or an empty text. Throws MissingSharedValue. `frees` is as in undo().
  std::string install(const SentVariable& sent, bool frees);
  // Writes a value that has waited for the construction of its variable.
  void note_construction(const SentVariable& sent);
  // Notes that a function of set_up() has set the variable. It keeps that value until the client changes its own.
  void leave_to_set_up(const SentVariable& sent, bool has_entropy);
  // Restores the own values, so that their destructors can run.
  void undo_all();

  bool is_of_set_up(const Variable& variable) const {
    return states_.contains(&variable) && states_.at(&variable).is_of_set_up;
  }
  // Whether the variable has a value that differs from that of other processes.
  bool is_unique(const Variable& variable) const { return states_.at(&variable).is_unique; }
  // Whether the client's initial value has replaced another initial value.
  bool was_different(const Variable& variable) const { return states_.at(&variable).was_different; }

 private:
  struct State {
    std::uint64_t version = 0;
    WrittenValue written;
    std::shared_ptr<const v1::GlobalBlock> waiting;  // for the construction
    bool is_of_set_up = false;
    bool is_unique = false;
    bool was_different = false;
  };

  static void write(const SentVariable& sent, const v1::GlobalBlock& value, State& state, bool frees);

  std::map<const Variable*, State> states_;
  std::map<std::pair<Word, Word>, Variable> pieces_;  // of a stripped module, by address and size
};

// Returns whether the variable is or contains a random generator.
bool is_generator(const SentVariable& sent);

// Returns the value of the variable, or null if it has none. Throws MissingSharedValue, and Error for an invalid value.
std::shared_ptr<const v1::GlobalBlock> value_of(const v1::GlobalVariable& message);

}  // namespace penstock::proto_globals
