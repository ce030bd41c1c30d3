// Opens the files of a task's splits on a worker, and fetches objects ahead of their reader.
#include "client/blocks/split_files.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <utility>

#include "runtime/files/followed_file.hpp"
#include "runtime/sources/folder/file_reader.hpp"

namespace penstock::detail {

std::shared_ptr<InputFile> SplitFiles::next() {
  const Split& split = head_.splits.at(next_);
  if (is_object_path(split.path)) fetch_objects();
  ++next_;
  if (objects_.empty()) return split.is_sent ? take_sent(split) : split.open(head_.folder);
  std::shared_ptr<InputFile> object = std::move(objects_.front());
  objects_.pop_front();
  return object;
}

std::uint64_t SplitFiles::end_of_records() const {
  std::size_t last = next_ - 1;
  while (last + 1 < head_.splits.size() && head_.splits[last + 1].path == head_.splits[last].path) ++last;
  const Split& split = head_.splits[last];
  return split.count == Split::kAll ? Split::kAll : split.first + split.count;
}

// Makes a file in memory of the next sent bytes. Returns null if that fails.
std::shared_ptr<InputFile> SplitFiles::take_sent(const Split& split) {
  const std::string_view content = sent_.substr(0, split.version.size);
  sent_.remove_prefix(content.size());
  const FollowedFile memory(split.path, ::memfd_create("penstock-split", MFD_CLOEXEC));
  if (std::cmp_not_equal(::write(memory.handle(), content.data(), content.size()), split.version.size)) return nullptr;
  return FollowedFile::open("/proc/self/fd/" + std::to_string(memory.handle()), true, split.path);
}

// The next object fetches as far ahead as a stream may, and those after it share half as many bytes.
void SplitFiles::fetch_objects() {
  std::uint64_t left = ObjectStream::kMostAhead / 2;
  for (std::size_t i = 0; i <= kMostObjectsAhead && next_ + i < head_.splits.size() && left > 0; ++i) {
    const Split& split = head_.splits[next_ + i];
    if (i == objects_.size())
      objects_.push_back(std::make_shared<OpenObject>(split.path, split.version, ObjectReader::kTask));
    if (split.first > 0) continue;  // a paused reader probably has the footer
    const std::uint64_t fetched = fetch_start(setup_, *objects_[i], i == 0 ? ObjectStream::kMostAhead : left);
    if (i > 0) left -= fetched;
  }
}

std::shared_ptr<InputFile> open_range(const Split& split, const std::string& folder) {
  std::shared_ptr<InputFile> file = split.open(folder);
  if (!file) return nullptr;
  file->go_to(split.first);
  file->expect_only(split.count);
  return file;
}

std::string storage_error_of(const InputFile& file) {
  const auto problem = file.problem();
  return problem && !problem->has_changed ? problem->message : "";
}

}  // namespace penstock::detail
