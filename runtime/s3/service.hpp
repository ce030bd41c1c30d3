// Makes a call of S3's API: it addresses and signs the request, retries it, and turns failures into exceptions.
#pragma once

#include <stop_token>
#include <string>

#include "absl/functional/function_ref.h"
#include "runtime/s3/answer.hpp"

namespace penstock::detail::s3 {

struct Call {
  const char* action;      // A message begins with "cannot ACTION 'PATH'".
  const char* permission;  // A denial names this action of IAM.
  std::string path;
  bool is_for_bucket = false;  // The key in the path is then only for messages.
  Query query = {};
  HttpRequest request = {};  // perform() adds the URL and the signature.
};

// Sends the call until `accept` returns true. It gets each answer, and returns false for failures that it does not
// expect. It may throw Unavailable to cause a retry, or Error. perform() throws as the functions of ObjectStore do.
using Acceptor = absl::FunctionRef<bool(const Answer&)>;
void perform(const Call& call, const std::stop_token& stop, Acceptor accept);

// Returns whether the requests go to AWS, because no other endpoint is set.
bool is_server_of_aws();

}  // namespace penstock::detail::s3
