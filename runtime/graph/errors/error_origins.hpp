// Remembers the origins of the last errors, for origin_of(). An origin says where the failed element came from, such as
// a file and a line. An exception belongs to the user, so it cannot carry one itself. All functions are thread-safe.
#pragma once

#include <cstddef>
#include <exception>
#include <string>

#include "penstock/origin.hpp"

namespace penstock::detail {

class Delivery;
class NodeBase;

inline constexpr std::size_t kMostErrorOrigins = 4096;
inline constexpr std::size_t kMostBytesOfErrors = std::size_t{16} << 20U;  // the size of their messages and records
// A program's own type of exception may hold anything, so it counts as this much.
inline constexpr std::size_t kBytesOfCustomError = kMostBytesOfErrors / 64;

// Remembers the origin of the error. Call it for an empty origin too, because the exception may have been that of
// another element before.
void note_error_origin(const NodeBase& node, const std::exception_ptr& error, const ElementOrigin& origin);
// Remembers the origin for the error of a task that goes around a window or a join. After that node, the delivery no
// longer tells the origin.
void note_passing_error(NodeBase& node, const std::exception_ptr& error, const Delivery& delivery);
// Returns the origin of the element that enters the node, or else the one that note_passing_error() has got.
ElementOrigin origin_of_failure(NodeBase& node, const std::exception_ptr& error, const Delivery& delivery);
// Forgets the errors of this node. An exception must not outlive its stream here, because the program may unload the
// library that has its type.
void forget_error_origins(const NodeBase& node);

// Returns the message of the error for the log, with its origin.
std::string message_with_origin(const std::exception_ptr& error);

}  // namespace penstock::detail
