// Writes the value that a client has sent into a variable of a worker.
#pragma once

#include <string>
#include <vector>

#include "globals.pb.h"
#include "proto/globals/memory.hpp"

namespace penstock::proto_globals {

// Returns whether the sizes and offsets of a block fit each other.
bool is_sound(const v1::GlobalBlock& block);

// Returns whether the memory has this value already.
bool has_value(Word address, const v1::GlobalBlock& block);

// The value of the client in one variable. It remembers the worker's own value, which destructors and earlier tasks need.
class WrittenValue {
 public:
  // Replaces an earlier value. It reuses the blocks of that value where they fit, because a task may have pointers into them.
  // `frees` is as in undo().
  void write(Word address, const v1::GlobalBlock& block, bool frees = false);
  // Restores the worker's own value. With `frees`, it frees the blocks to which the variable still points.
  void undo(bool frees);

 private:
  struct Allocated {
    Word pointer;  // the address of the word that points to the block
    Word block;
    Word capacity;
    std::vector<Allocated> parts;
  };

  static std::vector<Allocated> fill(Word address, const v1::GlobalBlock& block, std::vector<Allocated> old,
                                     bool frees);
  static void drop_detached(std::vector<Allocated>& blocks);
  static void free_all(const std::vector<Allocated>& blocks);

  Word address_ = 0;
  std::string own_bytes_;
  std::vector<Range> written_;  // offsets
  std::vector<Allocated> blocks_;
};

}  // namespace penstock::proto_globals
