// Refuses a result that Penstock knows to be wrong, unless the user has accepted its cause by name. A node that finds
// such a cause calls refuse_unless_accepted(). NodeBase::give_up() then treats the WrongResult like any other error, and
// calls the last two functions of this file so that the job publishes nothing that lacks the element.
#pragma once

#include <cstdint>
#include <exception>
#include <string>
#include <string_view>

#include "penstock/error.hpp"

namespace penstock::detail {

class NodeBase;

// The causes that a user can accept. wrong_results.cpp has their names.
enum class Risk : std::uint8_t {
  kLate,
  kPartialResults,
  kCutWindows,
  kShiftedPairs,
  kChangedInput,
  kRepeatedInput,
  kLostInput,
  kUnfinishedInput,
  kTableLog,
  kChangedProgram,
  kSplitKeys,
};

// Returns the bit of the cause with this name, for Graph::accept(). Throws Error for an unknown name.
std::uint32_t risk_named(std::string_view name);

// Returns the bits of the causes that PENSTOCK_ACCEPT names. Throws Error for an unknown name.
std::uint32_t risks_of_environment();

// Whether the program has accepted the cause for the graph of this node, or PENSTOCK_ACCEPT names it. Thread-safe.
bool is_accepted(const NodeBase& node, Risk risk);

// Returns the error for this cause. `problem` must also name the remedy. The message adds how to accept the cause.
WrongResult wrong_result(Risk risk, const std::string& problem);

inline void refuse_unless_accepted(const NodeBase& node, Risk risk, const std::string& problem) {
  if (!is_accepted(node, risk)) throw wrong_result(risk, problem);
}

// Call it for an error that no policy has handled. If all sources of the graph are finite, the job then publishes no
// result at its end, and saves no further snapshot. A live job continues without the element, unless a table() lacks it.
void note_unhandled_error(NodeBase& node, const std::exception_ptr& error);

// Call it for a WrongResult that concerns more than one element. It stops all sources, also those of a live job.
void stop_job(NodeBase& node);

}  // namespace penstock::detail
