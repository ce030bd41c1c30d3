// Tells the failures of an element from *shortages*, which are not its fault: a node has reached its limit, or the
// memory has run out. The difference decides whether a snapshot may move past the element.
#pragma once

#include <cstdint>
#include <exception>
#include <string>

#include "penstock/error.hpp"

namespace penstock::detail {

class NodeBase;

// The error of a node that cannot store a further element.
class NodeIsFull : public Error {
 public:
  using Error::Error;
};

enum class Cause : std::uint8_t { kElement, kOutage, kFullNode, kNoMemory };
Cause cause_of(const std::exception_ptr& error);
// Returns the message of the error, with plain words for std::bad_alloc.
std::string text_of_cause(const std::exception_ptr& error);

// Whether no snapshot and no commit may move past the element. A shortage counts as an outage, except under skip() or
// dead_letter() in a graph without persist(): there the program has chosen to go on, and no later run could do better.
// It turns the error of a full node into Unavailable.
bool ends_as_outage(const NodeBase& node, Cause cause, std::exception_ptr& error);

// Sets memory aside for the messages about a lack of it, and makes std::terminate() explain such an end. Thread-safe.
void prepare_for_no_memory();
void release_spare_memory();

}  // namespace penstock::detail
