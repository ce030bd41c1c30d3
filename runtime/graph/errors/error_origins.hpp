// Lets a program call origin_of(error) to learn where the failed element came from, such as a file and a line. That is
// the *origin* of the element. The exception may be of any type that the user throws, so it cannot carry the origin
// itself. Instead, a table of the process remembers the origins of the last errors. All functions are thread-safe.
#pragma once

#include <cstddef>
#include <exception>
#include <string>

#include "penstock/origin.hpp"

namespace penstock::detail {

class Delivery;
class NodeBase;

// The table keeps its exceptions alive, so it evicts the oldest ones at these limits.
inline constexpr std::size_t kMostErrorOrigins = 4096;
inline constexpr std::size_t kMostBytesOfErrors = std::size_t{16} << 20U;  // the size of their messages and records
// A program's own type of exception may hold anything, so it counts as this much.
inline constexpr std::size_t kBytesOfCustomError = kMostBytesOfErrors / 64;

// Remembers the origin of the error. Call it for an empty origin too: several elements may fail with the same exception
// object, and then its origin becomes unknown.
void note_error_origin(const NodeBase& node, const std::exception_ptr& error, const ElementOrigin& origin);
// Remembers the origin of a *passing* error: that of a failed task, which travels on past a window or a join without
// entering it. After that node, the delivery no longer tells the origin.
void note_passing_error(NodeBase& node, const std::exception_ptr& error, const Delivery& delivery);
// Returns the origin of the element that enters the node, or else the one that note_passing_error() has got.
ElementOrigin origin_of_failure(NodeBase& node, const std::exception_ptr& error, const Delivery& delivery);
// Forgets the errors of this node. An exception must not outlive its stream here, because the program may unload the
// library that has its type.
void forget_error_origins(const NodeBase& node);

// Returns the message of the error for the log, with its origin.
std::string message_with_origin(const std::exception_ptr& error);

}  // namespace penstock::detail
