// Reads, checks and writes access files, which have the certificates and the key that a process needs to join a cluster
// with TLS. No error message repeats the content, because that could reveal the key.
#include "proto/access/access_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <system_error>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "penstock/detail/key_file.hpp"
#include "proto/access/certificate.hpp"
#include "proto/address.hpp"

namespace penstock::proto_access {
namespace {

absl::Status failure_from_errno() {
  return {errno == ENOENT ? absl::StatusCode::kNotFound : absl::StatusCode::kUnavailable,
          std::generic_category().message(errno)};
}

// Reads the field `name` into `pem`. The field has either the PEM text itself, or the name of a file in `folder`.
absl::Status read_part(const nlohmann::json& file, const char* name, const std::string& folder, std::string& pem) {
  const auto found = file.find(name);
  if (found == file.end() || !found->is_string()) {
    return absl::InvalidArgumentError(absl::StrCat("it has no text \"", name, "\""));
  }
  pem = found->get<std::string>();
  const auto content =
      absl::StrContains(pem, "-----BEGIN") ? pem : read_small_file(std::filesystem::path(folder) / pem);
  if (!content.ok()) {  // the text may be a damaged key, so the message does not repeat it
    return absl::InvalidArgumentError(
        absl::StrCat("\"", name, "\" is neither PEM nor the name of a readable file: ", content.status().message()));
  }
  if (absl::StrContains(*content, '\0')) {
    return absl::InvalidArgumentError(
        absl::StrCat("\"", name, "\" is not a text in UTF-8. Save it as PEM in that encoding"));
  }
  // OpenSSL skips a certificate that follows a byte order mark, except at the beginning of the text.
  pem = absl::StrReplaceAll(*content, {{"\xEF\xBB\xBF", ""}});
  return absl::OkStatus();
}

// Parses and checks an access file. `path` is the file that has the text, or empty.
absl::StatusOr<Access> parse_file(std::string_view text, const std::string& folder, const std::string& path) {
  if (text.find('\0') != std::string_view::npos)
    return absl::InvalidArgumentError("it is not in UTF-8. Save it in that encoding");
  nlohmann::json file;
  try {
    file = nlohmann::json::parse(text);
  } catch (const nlohmann::json::parse_error& error) {  // its message could repeat the key
    if (error.byte > text.size())
      return absl::InvalidArgumentError("its JSON ends too early. Copy it again from the access folder");
    return absl::InvalidArgumentError(
        absl::StrCat("line ", 1 + std::ranges::count(text.substr(0, error.byte), '\n'), " is not valid JSON"));
  } catch (const nlohmann::json::exception&) {
    return absl::InvalidArgumentError("its JSON has a number that is too large");
  }
  Access access;
  if (const auto address = file.find("address"); address != file.end() && *address != "") {
    if (!address->is_string()) return absl::InvalidArgumentError("\"address\" is not a text such as \"host:8786\"");
    auto complete = proto_address::complete(address->get<std::string>());
    if (!complete.ok()) return complete.status();
    access.address = *std::move(complete);
  }
  absl::Status status = read_part(file, "authority", folder, access.authority);
  status.Update(read_part(file, "certificate", folder, access.certificate));
  status.Update(read_part(file, "key", folder, access.key));
  if (!status.ok()) return status;
  // Check that the parts belong together. The certificate must suit its role: a scheduler listens, the other roles
  // connect, and a worker does both, because it serves its stored values.
  auto holder = holder_of(access.certificate);
  if (!holder.ok()) return holder.status();
  holder =
      verify(access.certificate, access.authority, holder->role == Role::kScheduler ? Use::kListens : Use::kConnects);
  if (holder.ok() && holder->role == Role::kWorker)
    holder = verify(access.certificate, access.authority, Use::kListens);
  status = holder.ok() ? check_key(access.certificate, access.key) : holder.status();
  if (status.ok()) status = check_kind_of_key(access.key);
  if (!status.ok()) return status;
  access.holder = *std::move(holder);
  // Warn if other users can read the file that has the key: either the access file, or the file that it names.
  const auto key = file["key"].get<std::string>();
  access.warning =
      exposure_of(absl::StrContains(key, "-----BEGIN") ? path : (std::filesystem::path(folder) / key).string());
  return access;
}

}  // namespace

std::string path_from_environment() {
  const char* const path = std::getenv(kEnvironment);
  return path == nullptr ? "" : path;
}

std::string file_at(const std::string& path, Role role) {
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::current_path(error) / path;
  return std::filesystem::is_directory(absolute, error) ? absolute / (name_of(role) + ".json") : absolute;
}

absl::StatusOr<std::string> read_small_file(const std::string& path) {
  const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);  // a pipe must not block
  if (file < 0) return failure_from_errno();
  const absl::Cleanup closer = [file] { close(file); };
  struct stat facts {};
  if (fstat(file, &facts) != 0) return failure_from_errno();
  if (!S_ISREG(facts.st_mode)) return absl::InvalidArgumentError("it is not a regular file");
  std::string text;
  std::array<char, 4096> piece{};
  while (text.size() <= kMaxFileBytes) {
    const ssize_t size = read(file, piece.data(), piece.size());
    if (size == 0) return text;
    if (size < 0 && errno != EINTR) return failure_from_errno();
    if (size > 0) text.append(piece.data(), static_cast<std::size_t>(size));
  }
  return absl::InvalidArgumentError("it is larger than 1 MiB");
}

std::string exposure_of(const std::string& path) { return detail::key_file_warning(path); }

absl::StatusOr<Access> parse_access(std::string_view text, const std::string& folder) {
  return parse_file(text, folder, "");
}

absl::StatusOr<Access> read_access(const std::string& path) {
  if (absl::StrContains(path, "-----BEGIN")) {
    return absl::InvalidArgumentError(
        "the name of the access file contains a key. Pass the name instead of the content");
  }
  const auto text = read_small_file(path);
  auto access = text.ok() ? parse_file(*text, std::filesystem::path(path).parent_path(), path) : text.status();
  if (access.ok()) return access;
  return absl::Status(access.status().code(), absl::StrCat("cannot ", text.ok() ? "use" : "read", " the access file ",
                                                           path, ": ", access.status().message()));
}

std::string text_of(const Access& access) {
  const nlohmann::json file{{"address", access.address},
                            {"authority", access.authority},
                            {"certificate", access.certificate},
                            {"key", access.key}};
  return file.dump(2, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

}  // namespace penstock::proto_access
