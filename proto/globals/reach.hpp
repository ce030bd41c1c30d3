// Finds the variables that some functions can reach. It follows calls, addresses of functions, and tables of virtual
// functions through the machine code. The result may be too large, which costs only the bytes of further variables.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "penstock/detail/mutex.hpp"
#include "proto/globals/modules.hpp"

namespace penstock::proto_globals {

// How the functions use one variable.
struct Use {
  bool is_loaded = false;
  bool is_taken = false;  // they have its address
  bool is_stored = false;
  bool is_counted = false;
  bool is_indexed = false;
  bool is_passed = false;  // its address is one of the first two arguments of a call
  bool may_have_mutex = false;
  bool is_handle = false;  // they give it to the system, as a file descriptor or as the key of a thread's value
  bool is_scrambled = false;
  bool is_seeded = false;
  bool is_once_flag = false;
  std::set<Word> pointers = {};     // the offsets of the words that they follow
  std::map<Word, Word> locks = {};  // the offsets and the sizes of its mutexes and condition variables

  // In a stripped module, a "variable" is only the bytes that one instruction reads, or the beginning of an object.
  bool has_unknown_size = false;
  bool is_in_static = false;  // it may be a part of a function's static variable
};

struct Reach {
  std::map<const Variable*, Use> variables;
  bool has_entropy = false;      // as in the message Globals
  bool is_pure = true;           // the same
  bool may_use_paths = false;    // they open files, start programs or call an installed package
  bool takes_functions = false;  // an argument can be a pointer to a function
};

// `roots` are the addresses of functions, variables and TaskEntry objects. Thread-safe.
Reach reach_of(const std::vector<Word>& roots);

// A thread that decodes instructions or searches the symbols of a module holds this mutex.
detail::Mutex& code_mutex();

// Returns nothing if the variable has no destructor, so that it cannot contain a string or a vector. Otherwise returns the
// readable name of the destructor, which may be empty. Thread-safe.
std::optional<std::string> destructor_of(const Variable& variable);

}  // namespace penstock::proto_globals
