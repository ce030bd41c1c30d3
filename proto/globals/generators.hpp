// Notices when a task continues the sequence of a random generator that other processes have in the same state.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "proto/globals/memory.hpp"

namespace penstock::proto_globals {

// Gives rand() and drand48() a seed that no other process has.
void seed_generators_of_c();

// One generator, with its state before a task.
class Generator {
 public:
  // Finds the Mersenne twisters in a variable.
  static std::vector<Generator> twisters_in(Range memory, const std::string& name);
  // A variable that the code scrambles. `is_certain` says that each change continues the sequence.
  static Generator small(Range memory, const std::string& name, bool is_certain);

  enum class Verdict : std::uint8_t { kOpen, kSeeded, kContinued };
  // Call it after a task. The task has taken at most this time, which limits the numbers that it can have drawn.
  Verdict judge(std::chrono::nanoseconds time);

  const std::string& name() const { return name_; }
  std::string refusal() const;

 private:
  enum class Kind : std::uint8_t { kTwister32, kTwister64, kSmall, kCertain };

  Generator(Kind kind, Range memory, std::string name)
      : kind_(kind),
        address_(memory.begin),
        before_(bytes_at(memory.begin, memory.end - memory.begin)),
        name_(std::move(name)) {}

  Kind kind_;
  Word address_;
  std::string before_;
  std::string name_;
};

}  // namespace penstock::proto_globals
