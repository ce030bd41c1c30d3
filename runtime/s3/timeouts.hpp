// How long the client of S3 waits.
#pragma once

#include <chrono>

namespace penstock::detail::s3 {

// Only tests change these times, before their first request.
struct Timeouts {
  std::chrono::seconds connect{10};
  std::chrono::seconds stall{20};        // without a byte in either direction
  std::chrono::seconds write_stall{60};  // the same for uploads
  std::chrono::seconds retries{30};      // of one request
  std::chrono::seconds abort{3};         // of an upload that has failed
  std::chrono::seconds credential_process{60};
};
inline Timeouts timeouts;

}  // namespace penstock::detail::s3
