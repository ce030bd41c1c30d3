#include "penstock/formats/from_jsonl.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <tuple>
#include <utility>

#include "penstock/detail/codec/encoding.hpp"
#include "runtime/formats/json/reader.hpp"
#include "runtime/formats/record_text.hpp"
#include "runtime/sources/file_parser.hpp"

namespace penstock::detail {
namespace {

struct JsonlSettings {
  RecordOrigin origin;
  const Shape& shape;
  Spelling spelling;
  std::string encoding;
  std::size_t max_bytes;
};

class JsonlParser final : public FileParser {
 public:
  explicit JsonlParser(std::shared_ptr<const JsonlSettings> settings)
      : settings_(std::move(settings)), text_(settings_->origin.subject, settings_->encoding, false) {}

  void append(std::string_view bytes) override { text_.append(bytes); }
  void end() override { text_.end(); }

  bool next(void* element) override {
    while (auto line = next_line()) {
      if (line->starts_with("\xEF\xBB\xBF")) line->remove_prefix(3);  // of a file that was appended to another one
      if (line->find_first_not_of(" \t\r") == std::string_view::npos) continue;
      if (element != nullptr)
        reader_.read({*line, true, settings_->origin, line_}, settings_->shape, element, settings_->spelling);
      return true;
    }
    return false;
  }

  std::optional<Place> place() const override {
    const auto unused = text_.unused_bytes();
    if (!unused) return std::nullopt;
    Place place{*unused, ""};
    encode(Notes(line_, static_cast<std::uint8_t>(line_end_), is_overlong_), place.notes);
    return place;
  }

  void resume(FollowedFile& /*file*/, std::string_view notes) override {
    Notes read;
    if (!decode_error(notes, read).empty()) throw Error("its position cannot be decoded");
    std::tie(line_, line_end_, is_overlong_) = read;
    text_.resume(false);
  }

 private:
  using Notes = std::tuple<std::uint64_t, std::uint8_t, bool>;

  // A \r is white space in JSON. So it ends lines only in a file whose first line it ends.
  std::size_t find_end(std::string_view text) {
    if (line_end_ == '\0') {
      const std::size_t first = text.find_first_of("\r\n", searched_);
      if (first == std::string_view::npos || (text.substr(first) == "\r" && !text_.is_at_end()))
        return std::string_view::npos;
      line_end_ = text.substr(first, 2) == "\r\n" ? '\n' : text[first];
    }
    return line_end_ == '\n' ? text.find('\n', searched_) : text.find_first_of("\r\n", searched_);
  }

  std::optional<std::string_view> next_line() {
    for (;;) {
      const std::string_view text = text_.unread();
      const std::size_t end = find_end(text);
      const bool is_whole = end != std::string_view::npos || text_.is_at_end();
      std::string_view line = text.substr(0, end);
      if (line.ends_with('\r')) line.remove_suffix(1);
      searched_ = line.size();
      if (text.empty() || (!is_whole && line.size() <= settings_->max_bytes)) return std::nullopt;
      searched_ = 0;
      // A last \r stays while the line is unfinished, because it may turn out to be the end of the line.
      text_.consume(end != std::string_view::npos ? end + 1 : is_whole ? text.size() : line.size());
      if (std::exchange(is_overlong_, !is_whole)) continue;
      ++line_;
      if (line.size() <= settings_->max_bytes) return line;
      throw settings_->origin.error(
          line_, line.substr(0, settings_->max_bytes), "",
          "it has more than max_record_bytes (" + std::to_string(settings_->max_bytes) + ") bytes");
    }
  }

  const std::shared_ptr<const JsonlSettings> settings_;
  RecordText text_;
  JsonReader reader_;
  std::uint64_t line_ = 0;
  std::size_t searched_ = 0;  // no line ends before this position of the unread text
  char line_end_ = '\0';
  bool is_overlong_ = false;  // the rest of a line is being skipped
};

}  // namespace

FileSetup jsonl_setup(const std::string& path, const Shape& shape, const FromJsonlOptions& options) {
  FileSetup setup{"from_jsonl", path, {}, options.tail, options.from_end, options.poll_interval, options.loop, true};
  const std::string subject = setup.subject();
  const RecordOrigin origin{subject, path, "key"};  // g++ 12 would destroy nested braces twice if a later member throws
  const auto settings = std::make_shared<const JsonlSettings>(
      JsonlSettings{origin, shape, Spelling(subject, options), options.encoding,
                    options.max_record_bytes.at_least(1, subject + ": max_record_bytes")});
  setup.make_parser = [settings] { return std::make_unique<JsonlParser>(settings); };
  return setup;
}

}  // namespace penstock::detail
