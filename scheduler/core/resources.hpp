// Countable resources of workers, such as GPUs, licences or bytes of memory. A task takes them while it is on a worker.
// Users define their meaning, and nothing measures or enforces them.
#pragma once

#include <string>

#include "proto/allocation.hpp"

namespace penstock::scheduler {

using proto_resources::Allocation;
using proto_resources::AllocationPtr;
using proto_resources::Resources;
using proto_resources::Units;

struct Lane;

// A resource that is missing counts as 0.
bool covers(const Resources& had, const Resources& needed);
void add(Resources& to, const Resources& some);
void subtract(Resources& from, const Resources& some);

// Returns "gpu=1, memory=4GiB", or "none".
std::string in_words(const Resources& resources);

// The resources of the workers of one group, which share them because they are on one machine. Most workers are a group
// of their own. An amount can be negative for a while, because a worker may report a task that is also still assigned.
struct Stock {
  Stock(const Resources& amounts, const Units& units)
      : all(amounts), all_units(units), free(amounts), free_units(units) {}

  // Of a resource with named units, a task gets whole units, and a fraction from a single further one.
  bool can_give(const Resources& needed) const;
  // Chooses the units, and takes the resources. can_give() must be true.
  AllocationPtr give(const Resources& needed);
  // Drops whatever this stock does not have, so that a worker's report cannot overflow a sum.
  Allocation limited(const Allocation& reported) const;
  void take(const Allocation& some);
  void put_back(const Allocation& some);
  // Puts back what a run holds, which may be null, and sets it to null.
  void release(AllocationPtr& held);

  Resources all;
  Units all_units;
  Resources free;  // not taken by a task
  Units free_units;
  Lane* reserved_for = nullptr;  // other tasks must leave what its first task needs
};

}  // namespace penstock::scheduler
