// Copies bytes to the memory from which they are sent.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "penstock/detail/codec/payload.hpp"

namespace penstock::detail {

// Returns `head`, followed by `size` bytes that write() supplies. A large payload is in shared memory if possible, so the
// driver need not copy it again.
inline Payload written_payload(std::string head, std::size_t size, absl::FunctionRef<void(char*)> write) {
  const std::size_t offset = head.size();
  if (SharedMemoryPtr memory = allocate_shared(offset + size, offset)) {
    head.copy(memory->begin(), offset);
    write(memory->begin() + offset);
    return Payload(std::move(memory));
  }
  head.resize(offset + size);
  write(head.data() + offset);
  return head;
}

inline Payload copied_payload(std::string_view bytes) {
  return written_payload("", bytes.size(), [bytes](char* out) { bytes.copy(out, bytes.size()); });
}

}  // namespace penstock::detail
