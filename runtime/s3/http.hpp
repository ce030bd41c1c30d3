// Sends single HTTP requests with libcurl.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

#include "penstock/detail/mutex.hpp"
#include "runtime/s3/authorities.hpp"
#include "runtime/s3/credentials.hpp"
#include "runtime/s3/encoding.hpp"
#include "runtime/s3/timeouts.hpp"

namespace penstock::detail::s3 {

inline constexpr std::size_t kMostAnswerBytes = 16 << 20;
inline constexpr std::size_t kMostHeaderBytes = 256 << 10;
inline constexpr std::size_t kMostIdleHandles = 64;

struct HttpRequest {
  std::string method = "GET";
  std::string url = {};
  std::vector<std::string> headers = {};
  std::string body = {};
  FileRange upload = {};      // With a file, this is the body.
  std::span<char> into = {};  // Unless it is empty, it receives the body of a successful answer.
  std::chrono::seconds stall_timeout = timeouts.stall;
  int* sends = nullptr;  // Unless it is null, it counts how often the request may have reached the server.
  bool avoids_proxy = false;
  const Credentials* signer = nullptr;
  std::string region = {};  // The signature names this region and this service.
  std::string service = {};
};

struct HttpResponse {
  long status = 0;
  std::map<std::string, std::string> headers;  // The names are in lower case.
  std::string body;
  std::size_t filled = 0;  // This counts the bytes in HttpRequest::into.
  bool has_more = false;   // The body was longer than HttpRequest::into.

  bool is_success() const { return status / 100 == 2; }
  std::string header(const std::string& name) const;
};

// Throws Unavailable if a stop is requested.
void check_stop(const std::stop_token& stop);

// A pool of handles with their open connections. Each request has a handle for itself, and runs on the caller's thread.
// It is thread-safe.
class Http {
 public:
  explicit Http(std::string ca_bundle);
  ~Http();

  // Returns an answer with any status. Without one, it throws Unavailable, or Error if a retry cannot help.
  HttpResponse send(const HttpRequest& request, const std::stop_token& stop);

 private:
  struct Handle;
  std::unique_ptr<Handle> take_handle();

  Authorities authorities_;
  Mutex mutex_;
  std::vector<std::unique_ptr<Handle>> idle_ PENSTOCK_GUARDED_BY(mutex_);
};

}  // namespace penstock::detail::s3
