#include "runtime/connectors/schemas/http.hpp"

#include <curl/curl.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <new>

#include "penstock/error.hpp"

namespace penstock::schemas {
namespace {

constexpr std::size_t kLongestAnswer = std::size_t{16} << 20;

using CurlText = std::unique_ptr<char, decltype(&curl_free)>;

std::string part_of_url(CURLU* url, CURLUPart part, unsigned flags = 0) {
  char* text = nullptr;
  if (curl_url_get(url, part, &text, flags) != CURLUE_OK) return "";
  return CurlText(text, curl_free).get();
}

// Any other result than the size ends the transfer.
std::size_t receive_answer(char* bytes, std::size_t /*one*/, std::size_t size, void* to) try {
  std::string& body = *static_cast<std::string*>(to);
  if (body.size() + size > kLongestAnswer) return 0;
  body.append(bytes, size);
  return size;
} catch (const std::bad_alloc&) {
  return 0;
}

}  // namespace

// No error quotes the URL, because it may have a password in a place where the parser does not find it.
RegistryAddress RegistryAddress::of(const std::string& url, const RegistryOptions& options) {
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> parts(curl_url(), curl_url_cleanup);
  const bool is_valid = curl_url_set(parts.get(), CURLUPART_URL, url.c_str(), 0) == CURLUE_OK;
  const std::string scheme = part_of_url(parts.get(), CURLUPART_SCHEME);
  if (!is_valid || (scheme != "http" && scheme != "https") || url.find_first_of("?#") != std::string::npos ||
      part_of_url(parts.get(), CURLUPART_PATH).find_first_of("@,") != std::string::npos) {
    throw Error(
        "Registry(): the address must be one URL such as https://registry:8081, without a query. If a password has "
        "special characters, pass it as the option password");
  }
  const TlsClientOptions& tls = options.tls;
  if (!tls.host_name.empty() || !tls.alpn.empty())
    throw Error("Registry(): tls.host_name and tls.alpn are not supported");
  if (scheme == "http" && (tls.enabled || !tls.authority_file.empty() || !tls.certificate_file.empty()))
    throw Error("Registry(): the option tls needs a URL that begins with https://");
  const auto timeout = std::chrono::ceil<std::chrono::milliseconds>(options.timeout.positive("Registry(): timeout"));
  RegistryAddress address{"", options.user, options.password, tls, std::min<std::int64_t>(timeout.count(), INT32_MAX)};
  if (address.user.empty()) address.user = part_of_url(parts.get(), CURLUPART_USER, CURLU_URLDECODE);
  if (address.password.empty()) address.password = part_of_url(parts.get(), CURLUPART_PASSWORD, CURLU_URLDECODE);
  for (const CURLUPart login : {CURLUPART_USER, CURLUPART_PASSWORD}) curl_url_set(parts.get(), login, nullptr, 0);
  address.url = part_of_url(parts.get(), CURLUPART_URL);
  while (address.url.ends_with('/')) address.url.pop_back();
  return address;
}

// It follows no redirection, which could lead the password to another host.
HttpAnswer send_request(const RegistryAddress& address, const std::string& path, const std::string& body) {
  [[maybe_unused]] static const CURLcode started = curl_global_init(CURL_GLOBAL_DEFAULT);
  const std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers(
      curl_slist_append(nullptr, "Content-Type: application/vnd.schemaregistry.v1+json"), curl_slist_free_all);
  HttpAnswer answer;
  std::array<char, CURL_ERROR_SIZE> details{};
  const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> easy(curl_easy_init(), curl_easy_cleanup);
  if (!easy || !headers) throw Unavailable("libcurl lacks memory or file descriptors");
  const auto set = [&easy](CURLoption option, auto value) { curl_easy_setopt(easy.get(), option, value); };
  const auto set_text = [&set](CURLoption option, const std::string& text) {
    if (!text.empty()) set(option, text.c_str());
  };
  set_text(CURLOPT_URL, address.url + path);
  set(CURLOPT_NOSIGNAL, 1L);
  set(CURLOPT_PATH_AS_IS, 1L);  // A subject may be named "..".
  set(CURLOPT_TIMEOUT_MS, static_cast<long>(address.timeout_ms));
  set(CURLOPT_USERAGENT, "penstock");
  set(CURLOPT_ERRORBUFFER, details.data());
  set(CURLOPT_WRITEFUNCTION, &receive_answer);
  set(CURLOPT_WRITEDATA, &answer.body);
  set_text(CURLOPT_USERNAME, address.user);
  set_text(CURLOPT_PASSWORD, address.password);
  set_text(CURLOPT_CAINFO, address.tls.authority_file);
  if (!address.tls.authority_file.empty()) set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));
  set_text(CURLOPT_SSLCERT, address.tls.certificate_file);
  set_text(CURLOPT_SSLKEY, address.tls.key_file);
  set(CURLOPT_SSLVERSION, long{CURL_SSLVERSION_TLSv1_2});
  if (address.tls.skip_verification) {
    set(CURLOPT_SSL_VERIFYPEER, 0L);
    set(CURLOPT_SSL_VERIFYHOST, 0L);
  }
  if (!body.empty()) set(CURLOPT_HTTPHEADER, headers.get());
  set_text(CURLOPT_COPYPOSTFIELDS, body);
  if (const CURLcode code = curl_easy_perform(easy.get()); code != CURLE_OK) {
    // The details of an invalid proxy quote its URL, which may have a password.
    const std::string text = details.data();
    std::string why = text.empty() || text.find('@') != std::string::npos ? curl_easy_strerror(code) : text;
    if (code == CURLE_WRITE_ERROR) why = "its answer has more than 16 MiB";
    if (code == CURLE_PEER_FAILED_VERIFICATION)
      why += ". Use the host name in its certificate, and set tls.authority_file";
    throw Unavailable("the request to the schema registry " + address.url + " has failed: " + why);
  }
  curl_easy_getinfo(easy.get(), CURLINFO_RESPONSE_CODE, &answer.status);
  return answer;
}

std::string path_part(std::string_view text) {
  const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> easy(curl_easy_init(), curl_easy_cleanup);
  const CurlText escaped(curl_easy_escape(easy.get(), std::string(text).c_str(), static_cast<int>(text.size())),
                         curl_free);
  if (!escaped) throw std::bad_alloc();
  return escaped.get();
}

}  // namespace penstock::schemas
