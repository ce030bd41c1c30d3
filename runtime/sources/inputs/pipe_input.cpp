// Lets a source such as from_textfile() read standard input, a pipe or a device. Unlike a file, these deliver each byte
// only once, and may fall silent without having ended. FileSource gets this FileInput from make_pipe_input().
#include <optional>
#include <vector>

#include "runtime/files/readable.hpp"
#include "runtime/sources/inputs/byte_stream.hpp"
#include "runtime/sources/inputs/file_input.hpp"
#include "runtime/sources/text/file_content.hpp"
#include "runtime/state/state_spec.hpp"

namespace penstock::detail {
namespace {

// Feeds the bytes of a ByteStream to a parser as they arrive. It saves no position, because these bytes cannot be read
// again. It runs on the loop of the source.
class PipeInput final : public FileInput {
 public:
  using FileInput::FileInput;

  // Reads and emits until the writer closes the pipe. pause() makes a parser that looks ahead decide with the bytes
  // that it has. So it is called only after the pipe has been silent for the poll interval. Otherwise the results would
  // depend on the speed of the pipe.
  asio::awaitable<void> emit() override {
    if (!stream_) stream_.emplace(setup_.path);
    const auto loop = source_.context().domain->shared_loop();
    // `watch` tells the loop when the pipe is readable. It is made at the first wait. until_readable() takes a list.
    std::optional<asio::posix::stream_descriptor> watch;
    std::vector<asio::posix::stream_descriptor*> watches;
    TimePoint last_read = loop->now();
    while (!has_ended_) {
      co_await emit_content();
      if (const auto bytes = stream_->read()) {
        // read() returns nothing while no bytes are available, and an empty text at the end.
        has_ended_ = bytes->empty();
        if (has_ended_) {
          content_.end();
        } else {
          content_.append(*bytes);
        }
        co_await yield_to(*loop);
        last_read = loop->now();
        continue;
      }
      // The pipe is silent. Wait for one poll interval first. If it stays silent, pause the parser and wait longer.
      if (!watch) watches.push_back(&watch.emplace(loop->executor(), stream_->new_watch()));
      std::optional<Duration> longest = setup_.poll_interval;
      if (loop->now() - last_read >= setup_.poll_interval) {
        content_.pause();
        co_await emit_content();
        longest = kLongestWait;
      }
      // While the source waits, it counts as having caught up with its input.
      source_.set_is_behind(false);
      co_await until_readable(loop, watches, longest);
      source_.set_is_behind(true);
    }
    co_await emit_content();
  }

  void saves(SavedState& saved) override {
    saved.setting("input", "a pipe");
    // There is no position to lose, so the program need not give this source a name for persist().
    if (StateSpec* const spec = spec_of(saved)) spec->needs_no_name = true;
  }

  std::size_t peek(RecordBatch& batch) override { return content_.peek(batch); }
  void advance(std::size_t records) override { content_.advance(records); }
  OriginId origin_of(std::uint64_t line, std::uint64_t count) override {
    return content_.origins().make(setup_.path, unit(), line, count);
  }

 private:
  // After a pause, one wait for new bytes lasts at most this long.
  static constexpr Duration kLongestWait = std::chrono::minutes{1};

  // Emits all elements that the parser can make of the bytes that it has.
  asio::awaitable<void> emit_content() {
    const auto next = [this](void* element) { return content_.next(element); };
    co_await source_.emit_all(next);
  }

  FileContent content_{setup_};
  std::optional<ByteStream> stream_;
  bool has_ended_ = false;
};

}  // namespace

std::unique_ptr<FileInput> make_pipe_input(FileSource& source, const FileSetup& setup) {
  return std::make_unique<PipeInput>(source, setup);
}

}  // namespace penstock::detail
