// Measures how much of its files a source has read and how much is left, for its reports and its progress bar.
#include "runtime/sources/inputs/unread_bytes.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "runtime/files/followed_file.hpp"
#include "runtime/sources/text/file_content.hpp"

namespace penstock::detail {
namespace {

// Returns the size that the kernel has cached. It does not ask the server of a network file system, which may be slow
// to answer. The thread that makes the reports also sends heartbeats, so it must not block.
std::optional<std::uint64_t> cached_size_of(const FollowedFile& file) {
  struct statx status {};
  if (::statx(file.handle(), "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_SIZE, &status) != 0) return std::nullopt;
  return status.stx_size;
}

}  // namespace

std::function<void(NodeReport&)> unread_bytes_of(const std::vector<OpenFile>& files) {
  std::vector<std::pair<std::weak_ptr<const FollowedFile>, std::uint64_t>> positions;
  for (const auto& [file, content] : files) {
    const std::uint64_t unparsed = content ? content->unparsed_bytes() : 0;
    positions.emplace_back(file, file->position() - std::min(unparsed, file->position()));
  }
  return [positions = std::move(positions)](NodeReport& report) {
    std::uint64_t unread = 0;
    for (const auto& [weak, position] : positions) {
      const auto file = weak.lock();
      // A file that the source has closed since has no unread bytes.
      const std::optional<std::uint64_t> size = file ? cached_size_of(*file) : position;
      if (!size) return;
      unread += *size - std::min(*size, position);
    }
    report.lag = {.amount = unread, .is_in_bytes = true};
  };
}

FileInput::Bytes progress_of(const std::vector<OpenFile>& files, std::uint64_t earlier) {
  FileInput::Bytes bytes{earlier, earlier};
  for (const auto& [file, content] : files) {
    bytes.done += file->position() - std::min(content ? content->unparsed_bytes() : 0, file->position());
    bytes.total += std::max(file->status().size, file->position());
  }
  return bytes;
}

}  // namespace penstock::detail
