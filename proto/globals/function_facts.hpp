// Finds out which fixed addresses one function uses, and how. It follows the addresses through the registers.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <vector>

#include "proto/globals/instructions.hpp"

namespace penstock::proto_globals {

// What is known about the contents of a register.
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
};

struct FunctionFacts {
  std::vector<Fact> facts;  // in the order of the code
  bool scrambles = false;   // as in Instruction
};

// Only addresses in `module` count, and those that the function loads from `constants`, which must be readable.
FunctionFacts facts_of(std::span<const Instruction> function, Range module, Range constants);

}  // namespace penstock::proto_globals
