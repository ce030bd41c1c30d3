// Answers the dashboard's HTTP requests from a snapshot. Does not use the network.
//
//   GET /                 the pages; their files are under /assets/
//   GET /status           redirects to the page of workers
//   GET /api/v2/...       streams_json.hpp
//   GET /api/v1/status    json.hpp; ?since=<milliseconds> leaves older pieces of timelines out, and
//                         &output_of=<id of a worker> adds the last lines of its output
//   GET /metrics          metrics.hpp
//   GET /health           {"status": "ok", ...}
//   GET /ready            is treated like /health, but gets 503 unless Snapshot::is_ready
//   DELETE /api/v2/ended/ID   dismisses a stream that has failed or was lost; without /ID, all of them
//   GET and PUT /api/v2/profiles/ID   profiles.hpp
//   GET /login?ticket=... with a Login: sets a cookie, and redirects to the pages; works once
//   GET /api/v2/ticket    {"ticket": "..."} for such a link, which is empty without a Login
//
// With a Login, everything except /health, /ready and /assets/ gets 401, unless the request comes from the owner, or
// has the Login's cookie or a bearer token.
//
// HEAD gives the same answer without the body. Other methods get 405, and other paths 404. Errors are JSON ({"error":
// "..."}) for paths below /api/, and a page for others. A host that is not allowed gets 403, except from /health.
//
// Only DELETE and PUT change something. A browser sends them for a page of another site only if the server has allowed it
// in its answer to OPTIONS, which gets 405.
//
// All links and redirects are relative, so that a reverse proxy can serve the dashboard below a path.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "scheduler/dashboard/allowed_hosts.hpp"
#include "scheduler/dashboard/http_counters.hpp"
#include "scheduler/dashboard/login.hpp"
#include "scheduler/monitor/snapshot.hpp"

namespace penstock::scheduler {

class Profiles;

struct HttpRequest {
  std::string_view method;
  std::string_view target;         // path and query
  std::string_view if_none_match;  // the value of that header field, or empty
  std::string_view host = {};      // the same
  std::string_view cookie = {};
  std::string_view authorization = {};
  bool is_from_owner = false;  // the connection comes from the user of this process
};

struct HttpResponse {
  int status = 200;
  std::string reason = "OK";
  std::vector<std::pair<std::string, std::string>> fields;
  std::string body;  // for HEAD and the status 304, only its length is sent
};

// Not thread-safe. Throws only std::bad_alloc and the exceptions of `snapshot`.
class Router {
 public:
  // Gets no key for all streams.
  using Dismiss = std::function<void(const std::optional<StreamKey>& stream)>;

  // Reuses a snapshot that is younger than `reuse`, so that many viewers do not slow the scheduler down.
  Router(std::function<Snapshot()> snapshot, std::function<HttpCounters()> counters,
         std::chrono::steady_clock::duration reuse, AllowedHosts hosts = {}, std::optional<Login> login = {},
         Dismiss dismiss = {}, Profiles* profiles = nullptr);

  HttpResponse respond(const HttpRequest& request);

 private:
  const Snapshot& snapshot();
  HttpResponse route(std::string_view path, std::string_view query, const HttpRequest& request);
  HttpResponse status_api(std::string_view query);
  HttpResponse dismiss(std::string_view path);
  HttpResponse start_profile(const std::string& id, std::string_view query);

  const std::function<Snapshot()> take_snapshot_;
  const std::function<HttpCounters()> counters_;
  const std::chrono::steady_clock::duration reuse_;
  AllowedHosts hosts_;
  const std::optional<Login> login_;
  const Dismiss dismiss_;
  Profiles* const profiles_;
  std::optional<Snapshot> last_;
  std::chrono::steady_clock::time_point taken_;
  std::chrono::system_clock::time_point wall_;
};

}  // namespace penstock::scheduler
