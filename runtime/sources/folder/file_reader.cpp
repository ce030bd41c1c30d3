// Reads the records of one complete text file for the source of a folder, and can resume in the middle of that file.
#include "runtime/sources/folder/file_reader.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "penstock/detail/codec/encoding.hpp"
#include "runtime/sources/text/file_content.hpp"

namespace penstock::detail {
namespace {

// Reads a text file, which may be compressed, by feeding its bytes to a FileContent. It stops at the size that the file
// had when it was opened.
class TextFileReader final : public FileReader {
 public:
  TextFileReader(const FileSetup& source, std::shared_ptr<InputFile> file)
      : source_(source), file_(std::move(file)), setup_(setup_of_file()), content_(setup_) {}

  Found next(void* element) override {
    // Without a record, the content needs more bytes, unless the file has ended. kBusy makes the source call again.
    if (const Found found = content_.next(element); found || has_ended_) return found;
    if (BackgroundCall* const call = feed()) return Found::waiting_for(call);
    return {Found::Kind::kBusy};
  }
  std::size_t peek(RecordBatch& batch) override { return content_.peek(batch); }
  void advance(std::size_t records) override { content_.advance(records); }
  void skip(std::uint64_t records) override { content_.drop(records); }

  std::optional<Place> place() override {
    const FileContent::Bookmark& bookmark = content_.bookmark(file_->position());
    Place place{.records = bookmark.taken};
    if (!bookmark.notes.empty()) encode(Notes(bookmark.offset, bookmark.notes), place.notes);
    return place;
  }
  void resume(std::string_view bytes) override {
    Notes notes;
    if (!decode_error(bytes, notes).empty()) throw Error("its position cannot be decoded");
    content_.resume(*file_, {.offset = std::get<0>(notes), .notes = std::get<1>(notes)});
  }
  std::uint64_t done_bytes() const override {
    return file_->position() - std::min(content_.unparsed_bytes(), file_->position());
  }
  void allow_blocks() override { setup_.find_executor = source_.find_executor; }

 private:
  // Place::notes encodes the offset of a bookmark in the file, and the notes of that bookmark.
  using Notes = std::tuple<std::uint64_t, std::string>;

  FileSetup setup_of_file() const {
    FileSetup setup{source_.kind, file_->path(), [this] { return source_.parser_for(file_->path()); }};
    setup.may_stay_compressed = source_.may_stay_compressed;
    setup.renew = source_.renew;
    return setup;
  }

  // Gives the content the next bytes of the file, or its end. If a worker can read the next block itself, it skips
  // that. If bytes of an object are missing, it returns the call to wait for.
  BackgroundCall* feed() {
    if (BackgroundCall* const call = content_.prepare_skip(*file_)) return call;
    if (content_.skip_in(file_)) return nullptr;
    if (file_->position() >= file_->status().size) {
      has_ended_ = true;
      content_.end();
      return nullptr;
    }
    if (BackgroundCall* const call = file_->pending()) return call;
    const std::string_view bytes = file_->read(file_->status().size - file_->position());
    if (bytes.empty())
      throw UnreadableFile(setup_.subject() + ": lost bytes, because the file was truncated before they were read");
    content_.append(bytes);
    return nullptr;
  }

  const FileSetup& source_;
  const std::shared_ptr<InputFile> file_;
  FileSetup setup_;
  FileContent content_;
  bool has_ended_ = false;
};

}  // namespace

std::unique_ptr<FileReader> open_reader(const FileSetup& setup, const std::shared_ptr<InputFile>& file) {
  if (setup.make_reader) return setup.make_reader(file);
  return std::make_unique<TextFileReader>(setup, file);
}

std::uint64_t fetch_start(const FileSetup& setup, OpenObject& object, std::uint64_t most) {
  if (object.size() == 0) return 0;
  if (setup.make_reader) return std::min(object.size() - object.tail().begin(), most);
  object.stream().expect(0, most);
  return std::min(object.size(), most);
}

}  // namespace penstock::detail
