// Opens local files for a FileQueue, and chooses how much of them a task gets.
#include "runtime/sources/folder/disk_queue.hpp"

#include "runtime/files/followed_file.hpp"

namespace penstock::detail {
namespace {

std::shared_ptr<InputFile> open_unchanged(const Split& split) {
  std::shared_ptr<InputFile> file = split.open();
  if (!file) throw FileError("'" + split.path + "' has changed");
  return file;
}

}  // namespace

std::shared_ptr<InputFile> DiskQueue::open() { return FollowedFile::open(pattern_.path_of(files_.front().name), true); }

std::unique_ptr<FileReader> DiskQueue::reader_of(File& /*file*/, const std::shared_ptr<InputFile>& opened) {
  return open_reader(setup_, opened);
}

bool DiskQueue::find_groups(File& file) {
  if (workers_read_groups() && file.ends.empty())
    set_groups(file, *open_reader(setup_, open_unchanged(split_of(file))));
  return true;
}

bool DiskQueue::add_content(Split& split, std::string& content) const {
  if (ahead_.workers_see_files()) return true;
  const std::string bytes = open_unchanged(split)->bytes_at(0, split.version.size);
  split.is_sent = bytes.size() == split.version.size;
  if (split.is_sent) content += bytes;
  return split.is_sent;
}

bool DiskQueue::stays_whole(const File& file, const Work& /*work*/) const {
  return load_of(static_cast<double>(file.version.size)) <= (workers_read_groups() ? kLoadOfBatch : 1);
}

// A worker reads only some columns of a file with groups, so the size of such a file is no limit.
double DiskQueue::least_load_per_byte() const {
  return workers_read_groups() ? 0 : 1 / (8 * static_cast<double>(block_sizes().most));
}

}  // namespace penstock::detail
