#include "runtime/files/followed_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>

#include "penstock/error.hpp"

namespace penstock::detail {
namespace {

// Reads each piece when it is needed.
class LocalRange final : public FileRangeReader {
 public:
  LocalRange(const FollowedFile& file, std::uint64_t end) : file_(file), end_(end) {}

  std::string_view read(std::uint64_t position, std::size_t most) override {
    const std::size_t size = std::min<std::uint64_t>(most, end_ - position);
    bytes_ = file_.bytes_at(position, size);
    return bytes_.size() == size ? bytes_ : std::string_view();
  }

 private:
  const FollowedFile& file_;
  const std::uint64_t end_;
  std::string bytes_;
};

}  // namespace

void throw_file_error(const char* what, const std::string& path, int reason) {
  throw FileError("cannot " + std::string(what) + " '" + path + "': " +
                  (reason == ESPIPE ? "it is not a regular file; use from_process({\"cat\", path}) instead"
                                    : std::generic_category().message(reason)));
}

// O_NONBLOCK, because opening a pipe without a writer would block. O_NOFOLLOW detects a symbolic link without a further
// system call for other files.
std::shared_ptr<FollowedFile> FollowedFile::open(const std::string& path, bool may_be_missing,
                                                 const std::string& shown) {
  constexpr int kFlags = O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY;
  int opened = ::open(path.c_str(), kFlags | O_NOFOLLOW);
  const bool is_behind_link = opened < 0 && errno == ELOOP;
  if (is_behind_link) opened = ::open(path.c_str(), kFlags);
  if (opened < 0) {
    if (may_be_missing && (errno == ENOENT || errno == ENOTDIR)) return nullptr;
    throw_file_error("open", path, errno);
  }
  auto file = std::make_shared<FollowedFile>(shown.empty() ? path : shown, opened);
  file->status_ = file->status_now();
  file->status_.is_behind_link = is_behind_link;
  if (const auto mode = file->status_.mode; !S_ISREG(mode))
    throw_file_error("read", path, S_ISDIR(mode) ? EISDIR : ESPIPE);
  return file;
}

FollowedFile::FollowedFile(std::string path, int file) : InputFile(std::move(path), {}), file_(file) {}

FollowedFile::~FollowedFile() { ::close(file_); }

FileStamp FollowedFile::status_now() const {
  const auto status = FileStamp::of_open(file_);
  if (!status) throw_file_error("look at", path_, errno);
  return *status;
}

void FollowedFile::go_to(std::uint64_t position) {
  if (::lseek(file_, static_cast<off_t>(position), SEEK_SET) < 0) throw_file_error("seek in", path_, errno);
  position_ = position;
  peeked_ = 0;
  const auto sample = static_cast<std::size_t>(std::min<std::uint64_t>(position, kSampleBytes));
  last_bytes_ = bytes_at(position - sample, sample);
  last_bytes_.resize(sample);  // if the file is shorter, check() fails
}

std::string_view FollowedFile::take(std::size_t most) {
  const auto bytes = fetch(most);
  advance(bytes);
  return bytes;
}

std::string_view FollowedFile::peek(std::size_t most) {
  const auto bytes = fetch(most);
  peeked_ = bytes.size();
  return bytes;
}

// Checks after it has read, because a truncation between a check and the read would go unnoticed.
std::optional<std::string_view> FollowedFile::read_checked() {
  if (may_have_hole_) skip_hole();
  const auto bytes = fetch(may_have_hole_ ? 0 : kChunkBytes);
  if (!check()) return std::nullopt;
  advance(bytes);
  return bytes;
}

bool FollowedFile::check() {
  if (may_have_hole_) skip_hole();
  const FileStamp now = status_now();
  std::string first = bytes_at(start_, kSampleBytes);
  if (!first.starts_with(first_bytes_)) return false;
  if (bytes_at(position_ - last_bytes_.size(), last_bytes_.size()) != last_bytes_) return false;
  first_bytes_ = std::move(first);
  status_ = now;
  return true;
}

bool FollowedFile::was_copied_to(const FollowedFile& other) const {
  return other.bytes_at(start_, first_bytes_.size()) == first_bytes_ &&
         other.bytes_at(position_ - last_bytes_.size(), last_bytes_.size()) == last_bytes_;
}

bool FollowedFile::starts_like(const FollowedFile& other) const {
  const std::uint64_t start = other.end_of_hole();
  const std::string first = other.bytes_at(start, kSampleBytes);
  return bytes_at(start, first.size()) == first;
}

void FollowedFile::start_again() {
  start_ = 0;
  go_to(0);
  first_bytes_.clear();
  may_have_hole_ = true;
  check();
}

FollowedFile::Samples FollowedFile::samples() const {
  return {path_,
          status_.inode,
          start_,
          position_,
          first_bytes_.empty() ? bytes_at(start_, kSampleBytes) : first_bytes_,
          last_bytes_};
}

bool FollowedFile::continue_from(const Samples& samples) {
  if (samples.position > status_.size || samples.last_bytes.size() > samples.position ||
      bytes_at(samples.start, samples.first_bytes.size()) != samples.first_bytes ||
      bytes_at(samples.position - samples.last_bytes.size(), samples.last_bytes.size()) != samples.last_bytes)
    return false;
  start_ = samples.start;
  first_bytes_ = samples.first_bytes;
  go_to(samples.position);
  return true;
}

std::string_view FollowedFile::fetch(std::size_t most) {
  if (peeked_ > most) go_to(position_);
  if (peeked_ > 0) return {chunk_.data(), std::exchange(peeked_, 0)};
  chunk_.resize(std::max(chunk_.size(), std::min(most, kChunkBytes)));
  for (;;) {
    const auto got = ::read(file_, chunk_.data(), std::min(most, kChunkBytes));
    if (got >= 0) return {chunk_.data(), static_cast<std::size_t>(got)};
    if (errno != EINTR) throw_file_error("read", path_, errno);
  }
}

void FollowedFile::advance(std::string_view bytes) {
  position_ += bytes.size();
  last_bytes_.append(bytes.substr(bytes.size() - std::min(bytes.size(), kSampleBytes)));
  last_bytes_.erase(0, last_bytes_.size() - std::min(last_bytes_.size(), kSampleBytes));
}

void FollowedFile::skip_hole() {
  if (bytes_at(0, 1).empty()) return;
  may_have_hole_ = false;
  start_ = end_of_hole();
  first_bytes_.clear();
  go_to(start_);
}

// After a truncation, a writer without O_APPEND continues at its old position. The file has zeros up to there.
std::uint64_t FollowedFile::end_of_hole() const {
  auto end = static_cast<std::uint64_t>(std::max<off_t>(::lseek(file_, 0, SEEK_DATA), 0));
  ::lseek(file_, static_cast<off_t>(position_), SEEK_SET);
  for (std::size_t zeros = kChunkBytes; zeros == kChunkBytes; end += zeros) {
    const std::string bytes = bytes_at(end, kChunkBytes);
    zeros = std::min(bytes.find_first_not_of('\0'), bytes.size());
  }
  return end > 1 ? end : 0;  // a single zero is half a character of UTF-16
}

std::string FollowedFile::bytes_at(std::uint64_t position, std::size_t size) const {
  std::string bytes(size, '\0');
  for (;;) {
    const auto got = ::pread(file_, bytes.data(), size, static_cast<off_t>(position));
    if (got >= 0) {
      bytes.resize(static_cast<std::size_t>(got));
      return bytes;
    }
    if (errno != EINTR) throw_file_error("read", path_, errno);
  }
}

std::unique_ptr<FileRangeReader> FollowedFile::open_range(std::uint64_t end) const {
  return std::make_unique<LocalRange>(*this, end);
}

}  // namespace penstock::detail
