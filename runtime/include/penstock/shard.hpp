// Shard{index, count}: the share of an input that one instance of a program reads.
//
// from_kafka() divides its partitions, and the sources of folders divide their files. Without exchange(key), all elements
// with one key must be in the partitions or files of one shard.
//
// Errors: a source throws Error unless 0 <= index < count. persist() throws Error if the state belongs to another shard.
#pragma once

#include "penstock/size.hpp"

namespace penstock {

// One of `count` shares of an input. The default is the whole input.
struct Shard {
  // Counts from 0.
  Size index = 0;
  // The number of shards.
  Size count = 1;

  // Throws Error unless 0 <= index < count. The message begins with `call`.
  void check(const char* call) const;
};

}  // namespace penstock
