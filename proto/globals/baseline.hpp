// Remembers the variables as they were at init(), or at the end of their construction. A worker begins with the same
// values, so later differences are the work of main().
#pragma once

#include <atomic>
#include <set>
#include <string>
#include <vector>

#include "proto/globals/modules.hpp"

namespace penstock::proto_globals {

// The state of one variable at one moment. It never changes.
struct Baseline {
  static constexpr Word kMostCopied = Word{64} << 10;

  static Baseline of(const Variable& variable);
  // Returns the baseline of a part of a stripped module. It is never freed.
  static const Baseline* of_piece(const Variable& piece);

  // Whether the variable itself is the same, apart from its logs.
  bool has_same_bytes(const Variable& variable) const;
  // Returns the offsets of the pointers in the variable that lead to a block which has changed.
  std::set<Word> changed_roots() const;
  bool is_current(const Variable& variable) const { return has_same_bytes(variable) && changed_roots().empty(); }

  std::string bytes;  // of a small variable
  Digest digest;      // of a large one
  std::vector<Digest> blocks;
  std::vector<Range> logs;  // the offsets of open file streams, of which each process has its own
  bool is_complete = true;  // `blocks` has all blocks, and the baseline is not later than init()
  bool is_descriptor = false;
};

// init() calls this. It takes the baselines of all modules.
void note_start_of_program();
// Takes the baselines of the modules that have none yet. `is_at_start` says that main() cannot have changed them.
void take_baselines(bool is_at_start);

// Is called on the thread that has constructed a function's static variable, before that thread uses the variable.
extern constinit std::atomic<void (*)(Word guard)> on_construction;

// Returns false if the linker has preferred a static libstdc++, so that `on_construction` is never called.
bool notices_constructions();

// Returns the path of a file that this process has emptied and still has open, or an empty text.
std::string find_emptied_file();
// The same for the time of init(). Each worker would empty that file again.
const std::string& file_emptied_before_start();

}  // namespace penstock::proto_globals
