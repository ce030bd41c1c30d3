#include "runtime/s3/authorities.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <string_view>

#include "penstock/error.hpp"

namespace penstock::detail::s3 {
namespace {

const curl_version_info_data& curl_build() {
  // curl_version_info() writes to static buffers, so it is called only once.
  static const curl_version_info_data* const build = curl_version_info(CURLVERSION_NOW);
  return *build;
}

bool curl_has_our_openssl() {
  static const bool result = [] {
    const char* name = curl_build().ssl_version;
    return name != nullptr && std::string_view(name).starts_with("OpenSSL/" + std::to_string(OPENSSL_VERSION_MAJOR));
  }();
  return result;
}

CURLcode verify_with_store(CURL*, void* context, void* store) {
  return SSL_CTX_set1_verify_cert_store(static_cast<SSL_CTX*>(context), store) == 1 ? CURLE_OK : CURLE_OUT_OF_MEMORY;
}

}  // namespace

Authorities::Store Authorities::load() const {
  Store store(X509_STORE_new(), X509_STORE_free);
  if (!store) throw std::bad_alloc();
  X509_STORE_set_flags(store.get(), X509_V_FLAG_PARTIAL_CHAIN);  // libcurl also trusts intermediate authorities.
  const char* file = bundle_.c_str();
  if (bundle_.empty()) {
    file = curl_build().cainfo;
    if (curl_build().capath != nullptr) X509_STORE_load_path(store.get(), curl_build().capath);
  }
  const bool has_loaded = file != nullptr && X509_STORE_load_file(store.get(), file) == 1;
  if (!has_loaded && bundle_.empty()) X509_STORE_set_default_paths(store.get());
  ERR_clear_error();
  if (has_loaded || bundle_.empty()) return store;
  throw Error("cannot load certificates from '" + bundle_ + "'. Set AWS_CA_BUNDLE to a readable PEM file");
}

void Authorities::apply_to(CURL* handle) {
  constexpr const char* kNone = nullptr;
  if (curl_has_our_openssl()) {
    const MutexLock lock(mutex_);
    if (!store_) store_ = load();
    curl_easy_setopt(handle, CURLOPT_CAINFO, kNone);
    curl_easy_setopt(handle, CURLOPT_CAPATH, kNone);
    curl_easy_setopt(handle, CURLOPT_SSL_CTX_FUNCTION, verify_with_store);
    curl_easy_setopt(handle, CURLOPT_SSL_CTX_DATA, store_.get());
  } else if (!bundle_.empty()) {
    curl_easy_setopt(handle, CURLOPT_CAINFO, bundle_.c_str());
    curl_easy_setopt(handle, CURLOPT_CAPATH, kNone);
  }
}

}  // namespace penstock::detail::s3
