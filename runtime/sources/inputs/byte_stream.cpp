// Reads standard input, a pipe or a device without blocking, so that a silent input does not stall the event loop.
#include "runtime/sources/inputs/byte_stream.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "runtime/files/followed_file.hpp"

namespace penstock::detail {
namespace {

// A file that is really called "-" takes precedence over standard input.
bool is_standard_input(const std::string& path) {
  return path == "/dev/stdin" || (path == "-" && !FileStamp::of_regular(path));
}

}  // namespace

bool ByteStream::is_descriptor(const std::string& path) {
  return (path == "-" && is_standard_input(path)) ||
         ((path == "/dev/stdin" || path.starts_with("/dev/fd/") || path.starts_with("/proc/self/fd/")) &&
          is_pipe_or_device(path));
}

bool ByteStream::is_pipe_or_device(const std::string& path) {
  struct stat status {};
  return ::stat(path.c_str(), &status) == 0 && !S_ISREG(status.st_mode) && !S_ISDIR(status.st_mode);
}

// Without O_NONBLOCK, opening a pipe that has no writer would block.
ByteStream::ByteStream(std::string path)
    : path_(std::move(path)),
      file_(is_standard_input(path_) ? ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1)
                                     : ::open(path_.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY)) {
  if (file_ < 0) throw_file_error("open", path_, errno);
  chunk_.resize(InputFile::kChunkBytes);
}

ByteStream::~ByteStream() { ::close(file_); }

std::optional<std::string_view> ByteStream::read() {
  pollfd wanted{file_, POLLIN, 0};
  if (::poll(&wanted, 1, 0) <= 0) return std::nullopt;
  const auto got = ::read(file_, chunk_.data(), chunk_.size());
  if (got >= 0) return std::string_view(chunk_.data(), static_cast<std::size_t>(got));
  if (errno != EINTR && errno != EAGAIN) throw_file_error("read", path_, errno);
  return std::nullopt;
}

int ByteStream::new_watch() const {
  const int watch = ::epoll_create1(EPOLL_CLOEXEC);
  epoll_event event{EPOLLIN, {}};
  if (watch >= 0 && ::epoll_ctl(watch, EPOLL_CTL_ADD, file_, &event) == 0) return watch;
  const int reason = errno;
  if (watch >= 0) ::close(watch);
  throw_file_error("wait for", path_, reason);
}

}  // namespace penstock::detail
