// Failures that are not the element's own: a node has reached its limit, or the memory has run out.
#pragma once

#include <cstdint>
#include <exception>
#include <string>

#include "penstock/error.hpp"

namespace penstock::detail {

class NodeBase;

class NodeIsFull : public Error {
 public:
  using Error::Error;
};

enum class Cause : std::uint8_t { kElement, kOutage, kFullNode, kNoMemory };
Cause cause_of(const std::exception_ptr& error);
// The message of the error, with plain words for std::bad_alloc.
std::string text_of_cause(const std::exception_ptr& error);

// Whether no snapshot and no commit may move past the element. A shortage counts as an outage, except under skip() or
// dead_letter() in a graph without persist(): there the program has chosen to go on, and no later run could do better. It turns
// the error of a full node into Unavailable.
bool ends_as_outage(const NodeBase& node, Cause cause, std::exception_ptr& error);

// Sets memory aside for the messages about a lack of it, and makes std::terminate() explain such an end. Thread-safe.
void prepare_for_no_memory();
void release_spare_memory();

}  // namespace penstock::detail
