#include "runtime/connectors/journal/journal_files.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <limits>
#include <string_view>
#include <system_error>
#include <tuple>

#include "penstock/error.hpp"
#include "runtime/state/checksum.hpp"
#include "runtime/state/journal_folder.hpp"
#include "runtime/state/random_id.hpp"

namespace penstock::connectors {
namespace {

constexpr std::string_view kJournalMagic = "PensJrnl";
constexpr std::size_t kFormatAt = 8;
constexpr std::size_t kIdAt = 16;
constexpr std::size_t kReleasedAt = 32;
constexpr std::size_t kEndAt = 40;
constexpr std::size_t kHeadChecksumAt = 48;
constexpr std::size_t kHeadBytes = 52;
constexpr std::size_t kRecordHeadBytes = 8;

std::string hexadecimal(std::uint64_t number) {
  std::string text(detail::kJournalIdLength, '0');
  for (std::size_t i = text.size(); i-- > 0; number >>= 4U) text[i] = "0123456789abcdef"[number & 15U];
  return text;
}

template <class Number>
void put_number(std::string& bytes, Number number) {
  bytes.append(reinterpret_cast<const char*>(&number), sizeof number);
}

template <class Number>
Number number_at(std::string_view bytes, std::size_t at) {
  Number number = 0;
  std::memcpy(&number, bytes.data() + at, sizeof number);
  return number;
}

bool write_at(int file, std::string_view bytes, std::uint64_t offset) {
  while (!bytes.empty()) {
    const ssize_t written = ::pwrite(file, bytes.data(), bytes.size(), static_cast<off_t>(offset));
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return false;
    bytes.remove_prefix(static_cast<std::size_t>(written));
    offset += static_cast<std::uint64_t>(written);
  }
  return true;
}

// Writes to a deleted file succeed, but no later run could read them.
bool has_a_name(int file) {
  struct stat status = {};
  if (::fstat(file, &status) != 0) return false;
  errno = ENOENT;
  return status.st_nlink > 0;
}

std::deque<std::uint64_t> segments_in(const std::filesystem::path& folder) {
  std::deque<std::uint64_t> numbers;
  for (const auto& entry : std::filesystem::directory_iterator(folder)) {
    const std::string name = entry.path().filename();
    std::uint64_t number = 0;
    std::from_chars(name.data(), name.data() + name.size(), number, 16);
    if (name == hexadecimal(number)) numbers.push_back(number);
  }
  std::ranges::sort(numbers);
  return numbers;
}

}  // namespace

JournalFiles::Descriptor& JournalFiles::Descriptor::operator=(Descriptor&& other) noexcept {
  std::swap(number_, other.number_);
  return *this;
}

JournalFiles::Descriptor::~Descriptor() {
  if (number_ >= 0) ::close(number_);
}

std::string JournalFiles::new_id() { return detail::random_id(detail::kJournalIdLength); }

JournalFiles::JournalFiles(std::filesystem::path folder) : path_(std::move(folder)), id_(path_.filename()) {}

void JournalFiles::refuse(const std::string& problem) const {
  throw Error("the journal '" + path_.string() + "' " + problem);
}

void JournalFiles::require(bool has_worked) const {
  if (has_worked) return;
  const std::string why = std::generic_category().message(errno);
  throw Unavailable("cannot write to the journal '" + path_.string() + "': " + why);
}

// Only the owner may read the files, because a request can have a secret in its headers.
JournalFiles::Descriptor JournalFiles::open_in(int folder, const std::string& name, int flags) const {
  Descriptor file(::openat(folder, name.c_str(), flags | O_CLOEXEC, S_IRUSR | S_IWUSR));
  require(file.get() >= 0);
  return file;
}

std::uint32_t JournalFiles::checksum_of(std::uint64_t number, std::string_view message) const {
  return detail::Checksum().add(id_).add(number).add(message).value();
}

std::string JournalFiles::contents_of(const std::string& name) const {
  const Descriptor file(::open((path_ / name).c_str(), O_RDONLY | O_CLOEXEC));
  if (file.get() < 0 && errno == ENOENT) refuse("is missing. Put it back beside the state file");
  std::string bytes;
  std::array<char, std::size_t{16} * 1024> piece{};
  while (file.get() >= 0) {
    const ssize_t count = ::read(file.get(), piece.data(), piece.size());
    if (count == 0) return bytes;
    if (count > 0) bytes.append(piece.data(), static_cast<std::size_t>(count));
    if (count < 0 && errno != EINTR) break;
  }
  const std::string why = std::generic_category().message(errno);
  refuse("cannot be read: " + why + ". Make its file '" + name + "' readable");
}

JournalFiles::Head JournalFiles::read_head() const {
  const std::string bytes = contents_of(detail::kJournalHead);
  const bool is_head = bytes.size() >= kIdAt && bytes.starts_with(kJournalMagic);
  if (const auto format = is_head ? number_at<std::uint64_t>(bytes, kFormatAt) : 0; format > kFormat)
    refuse("has the format " + std::to_string(format) + ", which is too new. Use a newer release of Penstock");
  if (!is_head || bytes.size() != kHeadBytes ||
      number_at<std::uint32_t>(bytes, kHeadChecksumAt) !=
          detail::Checksum().add(std::string_view(bytes).substr(0, kHeadChecksumAt)).value())
    refuse("has a damaged file 'head'. Put an intact copy back");
  if (bytes.substr(kIdAt, detail::kJournalIdLength) != id_)
    refuse("belongs to another source or state file. Put the right one back");
  return {number_at<std::uint64_t>(bytes, kReleasedAt), number_at<std::uint64_t>(bytes, kEndAt)};
}

std::deque<std::string> JournalFiles::read(std::uint64_t position) {
  const detail::MutexLock lock(mutex_);
  const Head head = read_head();
  segments_ = segments_in(path_);
  std::deque<std::string> messages;
  std::uint64_t found = 0;  // the number after the last intact message
  for (std::size_t i = 0; i < segments_.size() && segments_[i] <= position + messages.size(); ++i) {
    // A failed write may have left records whose numbers the next file uses again.
    const std::uint64_t limit = i + 1 < segments_.size() ? segments_[i + 1] : std::numeric_limits<std::uint64_t>::max();
    if (limit <= position) continue;
    const std::string bytes = contents_of(hexadecimal(segments_[i]));
    std::size_t at = 0;
    for (found = segments_[i]; found < limit && bytes.size() - at >= kRecordHeadBytes; ++found) {
      const auto size = number_at<std::uint32_t>(bytes, at);
      const std::string_view message = std::string_view(bytes).substr(at + kRecordHeadBytes, size);
      if (message.size() != size || number_at<std::uint32_t>(bytes, at + sizeof size) != checksum_of(found, message))
        break;
      if (found >= position) messages.emplace_back(message);
      at += kRecordHeadBytes + size;
    }
    last_bytes_ = at;
  }
  const std::uint64_t end = position + messages.size();
  if (end < head.released) {
    refuse("is newer than the snapshot, for example a savepoint. It no longer has the " +
           std::to_string(head.released - position) + " messages that came next. Put the newer state file back");
  }
  if (end < head.end || (!segments_.empty() && end < segments_.back()))
    refuse("is damaged: message " + std::to_string(end) + " is missing or has changed. Put an intact copy back");
  if (position > std::max(found, head.end))
    refuse("is older than the snapshot, so it may lack messages. Put the newer journal back");
  head_ = {position, end};
  exists_ = true;
  return messages;
}

void JournalFiles::open() {
  const detail::MutexLock lock(mutex_);
  if (!exists_) {
    for (const std::filesystem::path& folder : {path_.parent_path(), path_}) {
      require(::mkdir(folder.c_str(), S_IRWXU) == 0 || errno == EEXIST);
      require(::fsync(open_in(AT_FDCWD, folder.parent_path(), O_RDONLY | O_DIRECTORY).get()) == 0);
    }
  }
  folder_ = open_in(AT_FDCWD, path_, O_RDONLY | O_DIRECTORY);
  head_file_ = open_in(folder_.get(), detail::kJournalHead, O_WRONLY | O_CREAT);
  if (!segments_.empty()) {
    // After a kill, the last messages may be complete but not yet on the disk.
    const Descriptor last = open_in(folder_.get(), hexadecimal(segments_.back()), O_WRONLY);
    require(::ftruncate(last.get(), static_cast<off_t>(last_bytes_)) == 0 && ::fdatasync(last.get()) == 0);
  }
  require(::fsync(folder_.get()) == 0 && write_head() && ::fsync(head_file_.get()) == 0);
  is_head_synced_ = true;
  exists_ = true;
}

bool JournalFiles::write_head() {
  std::string bytes(kJournalMagic);
  put_number(bytes, kFormat);
  bytes += id_;
  put_number(bytes, head_.released);
  put_number(bytes, head_.end);
  put_number(bytes, detail::Checksum().add(bytes).value());
  is_head_synced_ = false;
  return write_at(head_file_.get(), bytes, 0);
}

void JournalFiles::append(std::span<const std::string> messages) {
  const detail::MutexLock lock(mutex_);
  std::string records;
  std::uint64_t number = head_.end;
  for (const std::string& message : messages) {
    errno = EFBIG;
    require(message.size() <= std::numeric_limits<std::uint32_t>::max());
    put_number(records, static_cast<std::uint32_t>(message.size()));
    put_number(records, checksum_of(number++, message));
    records += message;
  }
  try {
    write_records(records);
  } catch (...) {
    // After a failed sync, the system may never write these pages. So the next attempt uses a new file.
    if (last_file_.get() >= 0) std::ignore = ::ftruncate(last_file_.get(), static_cast<off_t>(last_bytes_));
    last_file_ = Descriptor();
    throw;
  }
  last_bytes_ += records.size();
  head_.end = number;
  // The head only tells damage from an incomplete write. So it may lag, and needs no sync of its own.
  write_head();
}

void JournalFiles::write_records(const std::string& records) {
  if (last_file_.get() < 0 || last_bytes_ >= kSegmentBytes) {
    last_file_ = open_in(folder_.get(), hexadecimal(head_.end), O_WRONLY | O_CREAT | O_TRUNC);
    last_bytes_ = 0;
    if (segments_.empty() || segments_.back() != head_.end) segments_.push_back(head_.end);
    require(::fsync(folder_.get()) == 0);
  }
  require(write_at(last_file_.get(), records, last_bytes_) && ::fdatasync(last_file_.get()) == 0);
  require(has_a_name(last_file_.get()) && has_a_name(head_file_.get()));
}

void JournalFiles::release(std::uint64_t position) noexcept {
  const detail::MutexLock lock(mutex_);
  try {
    if (position != head_.released || !is_head_synced_) {
      head_.released = position;
      if (!write_head() || ::fdatasync(head_file_.get()) != 0) return;
      is_head_synced_ = true;
    }
    while (!segments_.empty() && (segments_.size() > 1 ? segments_[1] : head_.end) <= position) {
      if (::unlinkat(folder_.get(), hexadecimal(segments_.front()).c_str(), 0) != 0 && errno != ENOENT) return;
      segments_.pop_front();
      if (segments_.empty()) last_file_ = Descriptor();
    }
  } catch (const std::bad_alloc&) {  // GCOVR_EXCL_LINE: the next snapshot tries again
  }
}

}  // namespace penstock::connectors
