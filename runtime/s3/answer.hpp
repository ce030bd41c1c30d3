// Interprets the answers of S3 and STS, and explains their errors.
#pragma once

#include <pugixml.hpp>
#include <string>
#include <vector>

#include "runtime/s3/http.hpp"

namespace penstock::detail::s3 {

// A response with its parsed XML. An error document counts as a failure with any status, since S3 may send it after 200.
class Answer : public HttpResponse {
 public:
  explicit Answer(HttpResponse response);

  bool has_failed() const { return !is_success() || !error().empty(); }
  // Returns a text such as "NoSuchKey", or an empty one.
  std::string code() const { return error().child_value("Code"); }
  // Returns the root element. Throws Unavailable unless the document is complete and its root has this name.
  pugi::xml_node result(const char* name) const;
  // Returns the ETag without quotes, or throws Unavailable.
  std::string etag() const;
  // Returns the region that the server expects, if it has refused the request because of another one.
  std::string expected_region() const;

  bool may_pass() const;
  bool is_expired_token() const;
  // Returns whether other credentials of the same source could help.
  bool refuses_credentials() const;

  // Returns the status, the code and the server's message, without any word that has a piece of a secret.
  std::string summary(const std::vector<std::string>& secrets) const;
  // Returns the cause of a failure of S3, and its remedy. `permission` is the IAM action that the request needs.
  std::string explanation(const Credentials& credentials, const std::string& region, const char* permission) const;

 private:
  pugi::xml_node error() const;

  pugi::xml_document document_;
};

// Throws Unavailable, because a proxy may answer in place of a server that restarts.
[[noreturn]] void refuse_answer(const std::string& flaw);

}  // namespace penstock::detail::s3
