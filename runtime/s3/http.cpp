#include "runtime/s3/http.hpp"

#include <sys/socket.h>

#include <algorithm>
#include <exception>
#include <memory>

#include "absl/strings/ascii.h"
#include "absl/time/clock.h"
#include "runtime/s3/signature.hpp"

namespace penstock::detail::s3 {
namespace {

constexpr long kTransferBufferBytes = 256 << 10;
constexpr long kConnectionsPerHandle = 3;
// These are CURLOPT_QUICK_EXIT and CURLMOPT_QUICK_EXIT, which older headers lack. Older versions of libcurl ignore them.
// NOLINTNEXTLINE(clang-analyzer-optin.core.EnumCastOutOfRange)
constexpr auto kQuickExit = static_cast<CURLoption>(322);
// NOLINTNEXTLINE(clang-analyzer-optin.core.EnumCastOutOfRange)
constexpr auto kQuickExitOfMulti = static_cast<CURLMoption>(21);

curl_socket_t open_private_socket(void*, curlsocktype, curl_sockaddr* address) {
  return ::socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}

// One request on a handle. The destructor removes all references to the request from that handle.
class Transfer {
 public:
  Transfer(CURLM* multi, CURL* easy, const HttpRequest& request) : multi_(multi), easy_(easy), request_(request) {}
  ~Transfer() {
    curl_multi_remove_handle(multi_, easy_);
    curl_easy_reset(easy_);
    curl_slist_free_all(headers_);
  }
  Transfer(const Transfer&) = delete;
  Transfer& operator=(const Transfer&) = delete;

  HttpResponse run(const std::stop_token& stop) {
    set_connection();
    set_headers();
    set_bodies();
    const CURLcode code = wait(stop);
    if (failure_) std::rethrow_exception(failure_);
    if (code != CURLE_OK && !response_.has_more) fail(code);
    return std::move(response_);
  }

 private:
  template <typename Value>
  void set(CURLoption option, Value value) {
    const CURLcode code = curl_easy_setopt(easy_, option, value);
    if (code != CURLE_OK)
      throw Error("libcurl refuses option " + std::to_string(option) + ": " + curl_easy_strerror(code));
  }

  void set_connection() {
    set(CURLOPT_URL, request_.url.c_str());
    set(CURLOPT_PATH_AS_IS, 1L);  // A key may contain "..", which must stay in the path.
    set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
    set(CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(easy_, kQuickExit, 1L);  // Otherwise a stop would wait for the thread that resolves the host.
    set(CURLOPT_CONNECTTIMEOUT, static_cast<long>(timeouts.connect.count()));
    set(CURLOPT_OPENSOCKETFUNCTION, open_private_socket);
    set(CURLOPT_ERRORBUFFER, reason_);
    set(CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
    if (request_.avoids_proxy) set(CURLOPT_PROXY, "");
    if (request_.sends == nullptr) return;
    set(CURLOPT_DEBUGFUNCTION, &count_send);
    set(CURLOPT_DEBUGDATA, this);
    set(CURLOPT_VERBOSE, 1L);
  }

  // This also counts the requests that libcurl repeats by itself, after a connection of the pool was closed. Before
  // version 7.80, only the function for traces learns of them.
  static int count_send(CURL*, curl_infotype kind, char* bytes, std::size_t size, void* self) {
    const HttpRequest& request = static_cast<Transfer*>(self)->request_;
    if (kind == CURLINFO_HEADER_OUT && std::string_view(bytes, size).starts_with(request.method)) ++*request.sends;
    return 0;
  }

  void add_header(const std::string& line) {
    if (std::ranges::any_of(line, absl::ascii_iscntrl)) {
      throw Error("the value for the header " + line.substr(0, line.find(':')) + " contains a control character");
    }
    curl_slist* longer = curl_slist_append(headers_, line.c_str());
    if (longer == nullptr) throw std::bad_alloc();
    headers_ = longer;
  }

  void set_headers() {
    for (const std::string& line : signed_headers(request_, absl::Now())) add_header(line);
    set(CURLOPT_USERAGENT, "penstock");
    set(CURLOPT_HTTPHEADER, headers_);
    set(CURLOPT_HEADERFUNCTION, &callback<&Transfer::receive_header>);
    set(CURLOPT_HEADERDATA, this);
  }

  void set_bodies() {
    set(CURLOPT_CUSTOMREQUEST, request_.method.c_str());
    if (request_.upload.file != nullptr) {
      set(CURLOPT_UPLOAD, 1L);
      set(CURLOPT_INFILESIZE_LARGE, static_cast<curl_off_t>(request_.upload.size));
      set(CURLOPT_READFUNCTION, &callback<&Transfer::send_body>);
      set(CURLOPT_READDATA, this);
      set(CURLOPT_SEEKFUNCTION, &seek);
      set(CURLOPT_SEEKDATA, this);
    } else if (request_.method == "POST" || request_.method == "PUT") {
      set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request_.body.size()));
      set(CURLOPT_POSTFIELDS, request_.body.c_str());
    } else if (request_.method == "HEAD") {
      set(CURLOPT_NOBODY, 1L);
    }
    set(CURLOPT_BUFFERSIZE, kTransferBufferBytes);
    set(CURLOPT_HTTP_CONTENT_DECODING, 0L);
    set(CURLOPT_WRITEFUNCTION, &callback<&Transfer::receive_body>);
    set(CURLOPT_WRITEDATA, this);
  }

  // An exception must not pass through libcurl. CURL_READFUNC_ABORT also ends a download, since it is a wrong count.
  template <std::size_t (Transfer::*kFunction)(std::span<char>)>
  static std::size_t callback(char* bytes, std::size_t size, std::size_t count, void* self) {
    auto& transfer = *static_cast<Transfer*>(self);
    transfer.last_progress_ = std::chrono::steady_clock::now();
    try {
      return (transfer.*kFunction)({bytes, size * count});
    } catch (...) {
      transfer.failure_ = std::current_exception();
      return CURL_READFUNC_ABORT;
    }
  }

  // libcurl sends the body again if the server has closed a connection of the pool.
  static int seek(void* self, curl_off_t offset, int) {
    static_cast<Transfer*>(self)->sent_ = static_cast<std::uint64_t>(offset);
    return CURL_SEEKFUNC_OK;
  }

  std::size_t send_body(std::span<char> buffer) {
    const std::size_t size = request_.upload.read(sent_, buffer).size();
    sent_ += size;
    return size;
  }

  std::size_t receive_header(std::span<char> bytes) {
    header_bytes_ += bytes.size();
    check_size(header_bytes_, kMostHeaderBytes);
    curl_easy_getinfo(easy_, CURLINFO_RESPONSE_CODE, &response_.status);
    const absl::string_view line(bytes.data(), bytes.size());
    if (const std::size_t colon = line.find(':'); colon != line.npos) {
      response_.headers[absl::AsciiStrToLower(line.substr(0, colon))] =
          std::string(absl::StripAsciiWhitespace(line.substr(colon + 1)));
    }
    return bytes.size();
  }

  std::size_t receive_body(std::span<char> bytes) {
    if (request_.into.empty() || !response_.is_success()) {
      check_size(response_.body.size() + bytes.size(), kMostAnswerBytes);
      response_.body.append(bytes.data(), bytes.size());
      return bytes.size();
    }
    const std::size_t size = std::min(bytes.size(), request_.into.size() - response_.filled);
    std::copy_n(bytes.data(), size, request_.into.data() + response_.filled);
    response_.filled += size;
    response_.has_more = size < bytes.size();
    return size;
  }

  CURLcode wait(const std::stop_token& stop) {
    const auto require = [](CURLMcode code) {
      if (code != CURLM_OK) throw Unavailable(std::string("libcurl has failed: ") + curl_multi_strerror(code));
    };
    require(curl_multi_add_handle(multi_, easy_));
    const std::stop_callback wake(stop, [this] { curl_multi_wakeup(multi_); });
    for (int count = 0;; require(curl_multi_poll(multi_, nullptr, 0, 1000, nullptr))) {
      check_stop(stop);
      require(curl_multi_perform(multi_, &count));
      if (const CURLMsg* done = curl_multi_info_read(multi_, &count)) return done->data.result;
      if (std::chrono::steady_clock::now() - last_progress_ > request_.stall_timeout) {
        throw Unavailable(server() + " has been silent for " + std::to_string(request_.stall_timeout.count()) + " s");
      }
    }
  }

  void check_size(std::size_t size, std::size_t limit) const {
    if (size > limit) throw Error("the answer of " + server() + " exceeds " + std::to_string(limit) + " bytes");
  }

  [[noreturn]] void fail(CURLcode code) const {
    // The details of an invalid proxy quote its URL, which may have a password.
    const std::string details = reason_;
    const bool shows_details = !details.empty() && details.find('@') == details.npos;
    const std::string text =
        "the request to " + server() + " has failed: " + (shows_details ? details : curl_easy_strerror(code));
    if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE) {
      throw Error(text + ". Use the host name in its certificate, and set AWS_CA_BUNDLE to the file of its authority");
    }
    if (details.find("wrong version number") != details.npos) {
      throw Error(text + ". If the server has no TLS, begin its URL with http://");
    }
    if (code == CURLE_URL_MALFORMAT || code == CURLE_UNSUPPORTED_PROTOCOL) throw Error(text + ". Check the endpoint");
    throw Unavailable(text);
  }

  std::string server() const {
    return request_.url.substr(0, request_.url.find_first_of("/?", request_.url.find("//") + 2));
  }

  CURLM* const multi_;
  CURL* const easy_;
  const HttpRequest& request_;
  curl_slist* headers_ = nullptr;
  HttpResponse response_;
  std::uint64_t sent_ = 0;
  std::size_t header_bytes_ = 0;
  std::chrono::steady_clock::time_point last_progress_ = std::chrono::steady_clock::now();
  std::exception_ptr failure_;
  char reason_[CURL_ERROR_SIZE] = {};
};

}  // namespace

std::string HttpResponse::header(const std::string& name) const {
  const auto found = headers.find(name);
  return found == headers.end() ? "" : found->second;
}

void check_stop(const std::stop_token& stop) {
  if (stop.stop_requested()) throw Unavailable("the request was stopped");
}

// The multi handle owns the connections, and lets another thread interrupt a wait.
struct Http::Handle {
  std::unique_ptr<CURLM, decltype(&curl_multi_cleanup)> multi{curl_multi_init(), curl_multi_cleanup};
  std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> easy{curl_easy_init(), curl_easy_cleanup};
};

Http::Http(std::string ca_bundle) : authorities_(std::move(ca_bundle)) {
  static const CURLcode code = curl_global_init(CURL_GLOBAL_DEFAULT);
  if (code != CURLE_OK) throw Error(std::string("cannot start libcurl: ") + curl_easy_strerror(code));
}

Http::~Http() = default;

std::unique_ptr<Http::Handle> Http::take_handle() {
  if (const MutexLock lock(mutex_); !idle_.empty()) {
    auto handle = std::move(idle_.back());
    idle_.pop_back();
    return handle;
  }
  auto handle = std::make_unique<Handle>();
  if (!handle->multi || !handle->easy) throw Unavailable("libcurl lacks memory or file descriptors");
  curl_multi_setopt(handle->multi.get(), CURLMOPT_MAXCONNECTS, kConnectionsPerHandle);
  // In newer versions of libcurl, the threads that resolve hosts belong to this handle. A stop must not wait for them.
  curl_multi_setopt(handle->multi.get(), kQuickExitOfMulti, 1L);
  return handle;
}

HttpResponse Http::send(const HttpRequest& request, const std::stop_token& stop) {
  auto handle = take_handle();
  if (request.url.starts_with("https:")) authorities_.apply_to(handle->easy.get());
  HttpResponse response = Transfer(handle->multi.get(), handle->easy.get(), request).run(stop);
  // After an error of the server, a new connection may reach a healthier machine.
  const MutexLock lock(mutex_);
  if (response.status < 500 && idle_.size() < kMostIdleHandles) idle_.push_back(std::move(handle));
  return response;
}

}  // namespace penstock::detail::s3
