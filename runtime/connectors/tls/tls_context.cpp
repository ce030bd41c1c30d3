// Builds the OpenSSL context of a connector from its option `tls`, and explains invalid options and files. Before each
// new connection, it checks whether the files have changed, so that certificates can be renewed without a restart.
#include "runtime/connectors/tls/tls_context.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstdio>
#include <fstream>
#include <new>
#include <system_error>
#include <utility>
#include <vector>

#include "penstock/detail/key_file.hpp"
#include "penstock/error.hpp"
#include "penstock/log.hpp"
#include "runtime/connectors/tls/tls_failure.hpp"
#include "runtime/connectors/tls/tls_identity.hpp"

namespace penstock::connectors {
namespace {

// Pairs a readable file with the option that names it, so that each error can mention both.
class PemFile {
 public:
  // Throws Error if the file cannot be read.
  PemFile(const std::string& call, const char* option, std::string path)
      : subject_(call + ": tls." + option), path_(std::move(path)) {
    if (path_.find("-----BEGIN") != std::string::npos) {  // the other messages would show the key
      throw Error(subject_ + " must be the name of a file, not its content");
    }
    std::FILE* const file = std::fopen(path_.c_str(), "re");
    // A folder can be opened, so only reading a byte shows that the path is a readable file.
    const int error = file == nullptr || (std::fgetc(file) == EOF && std::ferror(file) != 0) ? errno : 0;
    if (file != nullptr) std::fclose(file);
    if (error != 0) fail("cannot be read: " + std::generic_category().message(error));
  }

  const char* path() const { return path_.c_str(); }
  [[noreturn]] void fail(const std::string& why) const {
    ERR_clear_error();
    throw Error(subject_ + " '" + path_ + "' " + why);
  }

 private:
  std::string subject_;
  std::string path_;
};

// Makes the context trust the authorities in the user's file, or those of the system if there is no such file.
void load_authorities(SSL_CTX* context, const TlsContext::Settings& settings) {
  if (settings.authority_file.empty()) {
    SSL_CTX_set_default_verify_paths(context);
    return;
  }
  const PemFile file(settings.call, settings.is_server ? "client_authority_file" : "authority_file",
                     settings.authority_file);
  if (SSL_CTX_load_verify_file(context, file.path()) != 1) {
    file.fail("has no valid certificate in PEM format (" + openssl_reason() + ")");
  }
  // An intermediate authority in the file is enough, so the user need not trust everything below its root.
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
}

// Loads this side's own certificate and private key, which together are its *identity*.
void load_identity(SSL_CTX* context, const TlsContext::Settings& settings) {
  const PemFile certificate(settings.call, "certificate_file", settings.certificate_file);
  const PemFile key(settings.call, "key_file", settings.key_file);
  bool encrypted = false;
  // Without a callback, OpenSSL would ask for the password on the terminal.
  SSL_CTX_set_default_passwd_cb(context, [](char*, int, int, void* asked) {
    if (asked != nullptr) *static_cast<bool*>(asked) = true;
    return -1;
  });
  SSL_CTX_set_default_passwd_cb_userdata(context, &encrypted);
  const bool has_key = SSL_CTX_use_PrivateKey_file(context, key.path(), SSL_FILETYPE_PEM) == 1;
  SSL_CTX_set_default_passwd_cb_userdata(context, nullptr);
  if (!has_key) {
    key.fail(encrypted ? "is encrypted; decrypt it with `openssl pkey`" : "has no valid private key in PEM format");
  }
  if (SSL_CTX_use_certificate_chain_file(context, certificate.path()) != 1) {
    certificate.fail("has no valid certificate in PEM format (" + openssl_reason() + ")");
  }
  if (SSL_CTX_check_private_key(context) != 1) {
    key.fail("does not match the certificate in '" + settings.certificate_file + "'");
  }
}

void copy_identity(SSL_CTX* from, SSL_CTX* to) {
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(from, &chain);
  if (SSL_CTX_use_cert_and_key(to, SSL_CTX_get0_certificate(from), SSL_CTX_get0_privatekey(from), chain, 1) != 1) {
    throw Error("OpenSSL cannot copy a certificate: " + openssl_reason());
  }
}

// Makes a context from the files in the settings. It takes the certificate and the key from `previous` instead, unless
// that is null.
SslContext load(const TlsContext::Settings& settings, SSL_CTX* previous = nullptr) {
  ERR_clear_error();
  SslContext context = blank_context();
  if (settings.verifies) load_authorities(context.get(), settings);
  if (!settings.certificate_file.empty()) {
    if (previous != nullptr) {
      copy_identity(previous, context.get());
    } else {
      load_identity(context.get(), settings);
    }
  }
  if (settings.is_server) {
    // A ticket tells to_tcp() that its certificate was accepted. Other clients get none: if a sender closes without
    // reading it, its system resets the connection and drops the data that it has not sent yet.
    SSL_CTX_set_num_tickets(context.get(), settings.verifies ? 1 : 0);
    SSL_CTX_set_session_cache_mode(context.get(), SSL_SESS_CACHE_OFF);
    // Without a name, OpenSSL refuses a client that has a certificate and returns with a ticket.
    constexpr unsigned char kName[] = "penstock";
    SSL_CTX_set_session_id_context(context.get(), kName, sizeof kName);
    // OpenSSL checks no certificate when it resumes a session. With this option, a ticket only names an entry of the
    // cache, which is off.
    if (settings.verifies) SSL_CTX_set_options(context.get(), SSL_OP_NO_TICKET);
  }
  ERR_clear_error();
  return context;
}

// Returns a text that changes if the file is written, replaced or given other permissions.
std::string version_of(const std::string& path) {
  struct stat status = {};
  if (path.empty() || ::stat(path.c_str(), &status) != 0) return "";
  return std::to_string(status.st_ino) + " " + std::to_string(status.st_size) + " " +
         std::to_string(status.st_ctim.tv_sec) + " " + std::to_string(status.st_ctim.tv_nsec) + " ";
}

std::string versions_of(const TlsContext::Settings& settings) {
  return version_of(settings.authority_file) + version_of(settings.certificate_file) + version_of(settings.key_file);
}

// Makes a client check that the certificate is for this name or IP address. Returns false if OpenSSL refuses that.
bool expect_host(SSL* ssl, std::string name) {
  // The extension SNI must have neither an IP address nor a final dot: RFC 6066, section 3.
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), name.c_str()) == 1) return true;
  if (name.size() > 1 && name.back() == '.') name.pop_back();
  SSL_set_hostflags(ssl, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
  return SSL_set1_host(ssl, name.c_str()) == 1 && SSL_set_tlsext_host_name(ssl, name.c_str()) == 1;
}

// Makes a client offer this application protocol through ALPN, whose list has a byte with the length before each name.
bool offer_protocol(SSL* ssl, const std::string& name) {
  std::vector<unsigned char> list(name.begin(), name.end());
  list.insert(list.begin(), static_cast<unsigned char>(name.size()));
  return SSL_set_alpn_protos(ssl, list.data(), static_cast<unsigned>(list.size())) == 0;  // 0 means success here
}

// Returns a warning if other users can read the key, or an empty text.
std::string exposure_of(const TlsContext::Settings& settings) {
  const std::string warning = detail::key_file_warning(settings.key_file);
  return warning.empty() ? "" : settings.call + ": " + warning;
}

// Returns a warning if a file has a byte order mark after its first line, or an empty text. OpenSSL accepts such a mark
// at the beginning of a file. Elsewhere, it skips the next certificate without an error.
std::string misplaced_mark_in(const TlsContext::Settings& settings, bool only_authorities = false) {
  for (const std::string& path : {settings.authority_file, only_authorities ? "" : settings.certificate_file}) {
    std::ifstream file(path);
    std::string line;
    for (int number = 1; std::getline(file, line); ++number) {
      if (number == 1 || !line.starts_with("\xEF\xBB\xBF-----BEGIN")) continue;
      return settings.call + ": line " + std::to_string(number) + " of '" + path +
             "' begins with a byte order mark, which hides a certificate; remove the mark";
    }
  }
  return "";
}

void warn_unless_empty(const std::string& text) {
  if (!text.empty()) detail::log(LogLevel::kWarning, "tls", text);
}

}  // namespace

void FreeTls::operator()(SSL_CTX* context) const { SSL_CTX_free(context); }
void FreeTls::operator()(SSL* ssl) const { SSL_free(ssl); }

SslContext blank_context() {
  SslContext context(SSL_CTX_new(TLS_method()));
  if (!context) throw Error("OpenSSL cannot start: " + openssl_reason());
  // The configuration of the system may demand a later version.
  if (SSL_CTX_get_min_proto_version(context.get()) < TLS1_2_VERSION) {
    SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION);
  }
  SSL_CTX_set_options(context.get(), SSL_OP_NO_RENEGOTIATION);
  SSL_CTX_set_mode(context.get(), SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  return context;
}

bool asks_for_tls(const TlsClientOptions& options) {
  return options.enabled || options.skip_verification || !options.authority_file.empty() ||
         !options.certificate_file.empty() || !options.key_file.empty() || !options.host_name.empty() ||
         !options.alpn.empty();
}

std::shared_ptr<TlsContext> TlsContext::of_client(std::string call, const TlsClientOptions& options,
                                                  const std::string& host) {
  constexpr std::size_t kLongestName = 255;
  if (!asks_for_tls(options)) return nullptr;
  if (options.certificate_file.empty() != options.key_file.empty()) {
    throw Error(call + ": set both tls.certificate_file and tls.key_file, or neither");
  }
  if (options.skip_verification && !options.authority_file.empty()) {
    throw Error(call + ": tls.skip_verification would ignore tls.authority_file; set only one of them");
  }
  const std::string& name = options.host_name.empty() ? host : options.host_name;
  if (name.size() > kLongestName) throw Error(call + ": the host name for TLS has more than 255 bytes");
  if (options.alpn.size() > kLongestName) throw Error(call + ": tls.alpn has more than 255 bytes");
  return std::make_shared<TlsContext>(Settings{.call = std::move(call),
                                               .verifies = !options.skip_verification,
                                               .authority_file = options.authority_file,
                                               .certificate_file = options.certificate_file,
                                               .key_file = options.key_file,
                                               .host_name = name,
                                               .alpn = options.alpn});
}

std::shared_ptr<TlsContext> TlsContext::of_server(std::string call, const TlsServerOptions& options) {
  options.handshake_timeout.positive(call + ": tls.handshake_timeout");
  if (options.certificate_file.empty() && options.key_file.empty() && options.client_authority_file.empty()) {
    return nullptr;
  }
  if (options.certificate_file.empty() || options.key_file.empty()) {
    throw Error(call + ": a server with TLS needs both tls.certificate_file and tls.key_file");
  }
  return std::make_shared<TlsContext>(Settings{.call = std::move(call),
                                               .is_server = true,
                                               .verifies = !options.client_authority_file.empty(),
                                               .authority_file = options.client_authority_file,
                                               .certificate_file = options.certificate_file,
                                               .key_file = options.key_file});
}

TlsContext::TlsContext(Settings settings)
    : settings_(std::move(settings)),
      versions_(versions_of(settings_)),
      authority_version_(version_of(settings_.authority_file)),
      context_(load(settings_)) {
  warn_unless_empty(exposure_of(settings_));
  const std::string mark = misplaced_mark_in(settings_);
  has_mark_ = !mark.empty();
  warn_unless_empty(mark);
}

Ssl TlsContext::make_connection() {
  Ssl ssl(SSL_new(current().get()));
  if (!ssl || !adopt(ssl.get())) throw std::bad_alloc();
  if (settings_.is_server) {
    SSL_set_accept_state(ssl.get());
  } else {
    SSL_set_connect_state(ssl.get());
  }
  return ssl;
}

bool TlsContext::adopt(SSL* ssl) {
  const SslContext context = current();
  if (SSL_set1_param(ssl, SSL_CTX_get0_param(context.get())) != 1) return false;
  if (!settings_.is_server) {
    // Remove any server name that the creator of the connection has set.
    SSL_set_tlsext_host_name(ssl, nullptr);
    if (!expect_host(ssl, settings_.host_name)) return false;
    if (!settings_.alpn.empty() && !offer_protocol(ssl, settings_.alpn)) return false;
  }
  if (!settings_.verifies) SSL_set_verify(ssl, SSL_VERIFY_NONE, nullptr);
  ERR_clear_error();
  return SSL_set_SSL_CTX(ssl, context.get()) != nullptr;  // last, so that a failure above leaves no authority trusted
}

std::string TlsContext::reload() {
  const std::string known = std::exchange(problem_, "");
  const std::string authority_version = version_of(settings_.authority_file);
  try {
    // First, try all files. They replace the old ones only if they are no worse: they must have no new flaw in the
    // certificate, and no new byte order mark.
    SslContext next = load(settings_);
    if (const std::string why = objection_to(next.get(), context_.get(), settings_.is_server); !why.empty()) {
      throw Error(settings_.call + ": tls.certificate_file '" + settings_.certificate_file + "' " + why);
    }
    const std::string mark = misplaced_mark_in(settings_);
    if (!mark.empty() && !has_mark_) throw Error(mark);
    context_ = std::move(next);
    authority_version_ = authority_version;
    has_mark_ = !mark.empty();
    return has_mark_ ? mark : exposure_of(settings_);
  } catch (const Error& error) {
    problem_ = error.what();
  }
  // The files are unusable. The cause may pass without a change of the files, such as a lack of descriptors or a date
  // in the future, so current() tries again. Meanwhile, new authorities alone may be usable.
  retry_at_ = std::chrono::steady_clock::now() + std::chrono::seconds(1);
  if (authority_version != authority_version_ && reload_authorities()) {
    authority_version_ = authority_version;
    return problem_ + "; the previous certificate and key stay in use, with the new authorities";
  }
  // A retry that fails for the same reason gives no second warning.
  return problem_ == known ? "" : problem_ + "; the previous files stay in use";
}

// This function runs if the new certificate or key is unusable. The user may also have removed an authority from its
// file, and that must take effect at once.
bool TlsContext::reload_authorities() {
  if (!has_mark_ && !misplaced_mark_in(settings_, /*only_authorities=*/true).empty()) return false;
  try {
    context_ = load(settings_, context_.get());
    return true;
  } catch (const Error&) {
    return false;
  }
}

SslContext TlsContext::current() {
  std::string warning;
  SslContext context;
  {
    const detail::MutexLock lock(mutex_);
    const std::string versions = versions_of(settings_);
    const bool has_changed = std::exchange(versions_, versions) != versions;
    if (has_changed) problem_.clear();
    if (has_changed || (!problem_.empty() && std::chrono::steady_clock::now() >= retry_at_)) warning = reload();
    SSL_CTX_up_ref(context_.get());
    context.reset(context_.get());
  }
  warn_unless_empty(warning);
  return context;
}

}  // namespace penstock::connectors
