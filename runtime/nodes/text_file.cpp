#include "penstock/detail/nodes/text_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

#include "penstock/error.hpp"
#include "penstock/log.hpp"

namespace penstock::detail {

TextFile::TextFile(std::string path, bool truncate, const char* kind)
    : kind_(kind),
      path_(std::move(path)),
      file_(::open(path_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | (truncate ? O_TRUNC : 0), 0666)) {
  if (file_ < 0) throw Error(cannot("open"));
}

TextFile::TextFile(const char* kind)
    : kind_(kind), path_("-"), file_(::fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1)) {
  if (file_ < 0) throw Error(cannot("open"));
}

TextFile::~TextFile() {
  if (write_waiting() < waiting_.size()) {
    log(LogLevel::kError, "stream", cannot("write the last lines to"));
    for (const Token& token : tokens_) token.mark_not_done();
  }
  ::close(file_);
}

void TextFile::append(std::string_view text, std::string_view end_of_line, const Token& token, std::size_t wait_bytes) {
  const std::size_t before = waiting_.size();
  waiting_.append(text).append(end_of_line);
  if (!waiting_.empty() && waiting_.size() <= wait_bytes) {
    if (token) tokens_.push_back(token);
    return;
  }
  const std::size_t written = write_waiting();
  const bool all = written == waiting_.size();
  const int reason = errno;
  if (!all) {
    if (written > before) take_back(written - before);
    waiting_.resize(before);
  }
  waiting_.erase(0, std::min(written, waiting_.size()));
  if (all) return std::exchange(tokens_, {}).clear();
  errno = reason;
  throw Unavailable(cannot("write to"));
}

void TextFile::flush() {
  const std::size_t written = write_waiting();
  const bool all = written == waiting_.size();
  waiting_.erase(0, written);
  if (!all) throw Unavailable(cannot("write to"));
  std::exchange(tokens_, {}).clear();
}

std::size_t TextFile::write_waiting() {
  std::size_t written = 0;
  while (written < waiting_.size()) {
    const auto wrote = ::write(file_, waiting_.data() + written, waiting_.size() - written);
    if (wrote > 0) {
      written += static_cast<std::size_t>(wrote);
    } else if (wrote == 0 || errno != EINTR) {
      break;
    }
  }
  return written;
}

// Pipes and devices cannot be truncated, so part of the line remains there.
void TextFile::take_back(std::size_t bytes) {
  struct stat status {};
  if (::fstat(file_, &status) != 0 || !S_ISREG(status.st_mode)) return;
  if (::ftruncate(file_, status.st_size - static_cast<off_t>(bytes)) != 0) return;
}

std::string TextFile::cannot(const char* what) const {
  const std::string reason = std::generic_category().message(errno);
  return std::string(kind_) + "(): cannot " + what + " '" + path_ + "': " + reason;
}

}  // namespace penstock::detail
