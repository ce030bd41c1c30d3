// Calls the store for the Python tests. Each line of the input is a call in JSON, and gets one line of output.
#include <netdb.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <future>
#include <iostream>
#include <nlohmann/json.hpp>
#include <thread>

#include "runtime/s3/credential_services.hpp"
#include "runtime/s3/store.hpp"
#include "runtime/s3/timeouts.hpp"

// This replaces the resolver, so no name reaches DNS. It tells the test about the first call, and never answers.
extern "C" [[gnu::visibility("default")]] int getaddrinfo(const char*, const char*, const addrinfo*, addrinfo**) {
  static std::atomic_flag was_called;
  if (!was_called.test_and_set()) std::cout << "{\"result\": \"resolving\"}" << std::endl;
  for (;;) ::pause();
}

namespace penstock::detail {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(ObjectInfo, path, size, etag, modified, mark)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(ObjectUpload, path, id, mark, etags)

namespace {

using Json = nlohmann::json;

Json reply_to(const Json& call, const std::stop_token& stop);

Json list(const Json& call, const std::stop_token& stop) {
  Json objects = Json::array();
  const auto visit = [&](const ObjectInfo& object) {
    objects.push_back(object);
    return objects.size() != call.value("limit", 0U);
  };
  const auto depth = call.value("one_level", false) ? ObjectStore::Depth::kOneLevel : ObjectStore::Depth::kAll;
  penstock_object_store()->list(call.at("path"), depth, visit, stop);
  return objects;
}

// Returns the digest of the bytes, or null if the object has changed.
Json read(const Json& call, const std::stop_token& stop) {
  std::string buffer(call.at("size").get<std::size_t>(), '?');
  const ObjectInfo object{.path = call.at("path"), .size = call.at("total"), .etag = call.at("etag")};
  for (int rest = call.value("times", 1); rest > 0; --rest) {
    if (!penstock_object_store()->read(object, call.at("offset"), buffer, stop)) return {};
  }
  return s3::sha256_hex(buffer);
}

Json in_threads(const Json& calls, const std::stop_token& stop) {
  std::vector<std::future<Json>> threads;
  for (const Json& call : calls) {
    threads.push_back(
        std::async(std::launch::async, reply_to, call, call.value("ignores_stop", false) ? std::stop_token() : stop));
  }
  Json replies = Json::array();
  for (auto& thread : threads) replies.push_back(thread.get());
  return replies;
}

bool succeeds_in_child(const Json& call) {
  const pid_t child = ::fork();
  if (child == 0) ::_exit(reply_to(call, {}).contains("result") ? 0 : 1);
  int status = 1;
  ::waitpid(child, &status, 0);
  return status == 0;
}

Json result_of(const Json& call, const std::stop_token& stop) {
  ObjectStore& store = *penstock_object_store();
  const std::string name = call.at("call");
  const std::string path = call.value("path", "");
  const ObjectUpload upload = call.value("upload", ObjectUpload());
  if (name == "list") return list(call, stop);
  if (name == "read") return read(call, stop);
  if (name == "head") {
    const auto object = store.head(path, stop);
    return object ? Json(*object) : Json();
  }
  if (name == "upload") return store.upload(path, DiskFile(call.value("file", ""), O_RDONLY), call.at("mark"), stop);
  if (name == "is_open") return store.is_open(upload, stop);
  if (name == "complete") {
    constexpr const char* kNames[] = {"done", "taken", "no upload", "lost"};
    return kNames[static_cast<int>(store.complete(upload, call.value("replaces", false), stop))];
  }
  if (name == "threads") return in_threads(call.at("calls"), stop);
  if (name == "fork") return succeeds_in_child(call.at("child"));
  // These calls only compute, and send nothing.
  if (name == "url") return s3::Settings().url_of(s3::ObjectName(path), s3::Settings().region());
  if (name == "sts_url") return s3::Settings().sts_url();
  if (name == "container_url") return s3::container_url();
  if (name == "part_size") return s3::part_size_for(call.at("size"));

  if (name == "remove") {
    store.remove(path, stop);
  } else if (name == "check_upload") {
    store.check_upload(path, stop);
  } else if (name == "check_exclusion") {
    store.check_exclusion(upload, stop);
  } else if (name == "abort") {
    store.abort(upload, stop);
  } else {
    throw std::invalid_argument("there is no call " + name);
  }
  return {};
}

Json reply_to(const Json& call, const std::stop_token& stop) try {
  return Json::object({{"result", result_of(call, stop)}});
} catch (const Error& error) {
  return Json::object({{error.is_outage() ? "outage" : "error", error.what()}});
}

}  // namespace
}  // namespace penstock::detail

int main() {
  if (std::getenv("LONG_TIMEOUTS") != nullptr) {  // NOLINT(concurrency-mt-unsafe): there is no other thread yet
    constexpr std::chrono::hours kHour{1};
    penstock::detail::s3::timeouts = {kHour, kHour, kHour, kHour, kHour, kHour};
  }
  std::cin.tie(nullptr);
  std::jthread running;
  for (std::string line; std::getline(std::cin, line);) {
    running = {};  // This stops the previous call. An empty line does nothing else.
    if (line.empty()) continue;
    running = std::jthread([line](const std::stop_token& stop) {
      std::cout << penstock::detail::reply_to(nlohmann::json::parse(line), stop).dump() << std::endl;
    });
  }
}
