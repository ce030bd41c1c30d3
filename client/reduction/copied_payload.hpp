// Copies bytes to the memory from which they are sent.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "penstock/detail/codec/payload.hpp"

namespace penstock::detail {

// Returns `head` followed by `rest`. A large payload is in shared memory if possible, so the driver need not copy it again.
inline Payload copied_payload(std::string head, std::string_view rest) {
  SharedMemoryPtr memory = allocate_shared(head.size() + rest.size(), head.size());
  if (!memory) return std::move(head.append(rest));
  head.copy(memory->begin(), head.size());
  rest.copy(memory->begin() + head.size(), rest.size());
  return Payload(std::move(memory));
}

}  // namespace penstock::detail
