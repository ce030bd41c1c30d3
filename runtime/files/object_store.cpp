// Checks the paths of objects, and finds the store that the program has linked.
#include "runtime/files/object_store.hpp"

#include <algorithm>
#include <cctype>

namespace penstock::detail {
namespace {

constexpr const char* kLackOfObjectStore =
    "a path with s3:// needs the component s3. Include <penstock/s3.hpp>, and link the program with penstock::s3";

// A path such as "s3:/shop/a" would otherwise become a local folder. One that exists may be meant.
void refuse_mistyped_scheme(const std::string& subject, const std::string& path) {
  const std::string start = path.substr(0, path.find('/'));
  std::error_code unknown;
  if ((start == "s3:" || start == "S3:" || start == "s3a:" || start == "s3n:") &&
      !std::filesystem::exists(start, unknown))
    throw Error(subject + ": the path of an object must begin with s3://");
}

}  // namespace

void check_object_path(const std::string& subject, const std::string& path) {
  if (!is_object_path(path)) return refuse_mistyped_scheme(subject, path);
  const std::string_view rest = std::string_view(path).substr(kObjectScheme.size());
  const std::string_view bucket = rest.substr(0, rest.find('/'));
  // The subject has the path, so this message leaves it out.
  if (bucket.find(':') != std::string_view::npos && rest.find('@') != std::string_view::npos)
    throw Error("a path with s3:// must not contain credentials. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  if (penstock_object_store == nullptr) throw Error(subject + ": " + kLackOfObjectStore);
  const auto is_allowed = [](unsigned char c) { return std::isalnum(c) != 0 || c == '-' || c == '.' || c == '_'; };
  if (bucket.empty() || !std::ranges::all_of(bucket, is_allowed)) {
    throw Error(subject +
                ": the path must begin with the name of one bucket, as in s3://shop/sales. The address of a server "
                "belongs in AWS_ENDPOINT_URL");
  }
}

void refuse_object_path(const std::string& subject, const std::string& path, const char* advice) {
  if (!is_object_path(path)) return refuse_mistyped_scheme(subject, path);
  throw Error(subject + " works only with local files, and not with s3://. " + advice);
}

ObjectStore& object_store() {
  if (penstock_object_store == nullptr) throw Error(kLackOfObjectStore);
  return *penstock_object_store();
}

}  // namespace penstock::detail
