// Signs requests with AWS's Signature Version 4.
#pragma once

#include <string>
#include <vector>

#include "absl/time/time.h"
#include "runtime/s3/http.hpp"

namespace penstock::detail::s3 {

// Returns the lines of the headers to send: those of the request, and those of its signature if it has a signer with a
// key. The URL must have a path, and its query must come from query_text().
std::vector<std::string> signed_headers(const HttpRequest& request, absl::Time now);

}  // namespace penstock::detail::s3
