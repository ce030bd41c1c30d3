// Finds out which fixed addresses one function uses, and how. It follows the addresses through the registers.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <vector>

#include "proto/globals/instructions.hpp"

namespace penstock::proto_globals {

// Describes the contents of a register.
struct Known {
  Word address = 0;      // it has this address
  Word loaded_from = 0;  // it was loaded from this address
  bool is_exact = true;  // no unknown number was added to it

  bool is_empty() const { return address == 0 && loaded_from == 0; }
};

// One use of an address.
struct Fact {
  enum class Kind : std::uint8_t {
    kTake,  // the function has the address in a register, and may do anything with it
    kLoad,
    kStore,
    kCount,        // as in Instruction::Effect
    kDereference,  // the word at the address is a pointer, because the function follows it
    kCall,         // or a jump out of the function
  };

  Kind kind = Kind::kTake;
  Known target;
  Word size = 0;  // of a load or store
  std::array<Known, 2> arguments = {};
  // A store that puts a scrambled form of the old value back, without a condition, as a random generator does.
  bool scrambles = false;
};

using FunctionFacts = std::vector<Fact>;  // in the order of the code

// Only addresses in `module` count, and those that the function loads from `constants`, which must be readable.
FunctionFacts facts_of(std::span<const Instruction> function, Range module, Range constants);

}  // namespace penstock::proto_globals
