#include "penstock/sources/from_textfile.hpp"

#include <filesystem>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "penstock/sources/from_coroutine.hpp"
#include "runtime/sources/change_watch.hpp"
#include "runtime/sources/emit_lines.hpp"
#include "runtime/sources/line_reader.hpp"
#include "runtime/sources/tail.hpp"

namespace penstock {
namespace {

using Out = Emitter<std::string>;

// A file that is read once, up to its end.
class WholeFile {
 public:
  WholeFile(std::string path, detail::LineFormat format, bool from_end)
      : path_(std::move(path)), format_(std::move(format)), lines_(format_) {
    if (const auto status = detail::FileStatus::of(path_); status && from_end) skipped_ = status->size;
    try {
      open();
    } catch (const Error&) {  // emit_all() opens it again and reports the error
      file_.reset();
    }
  }

  asio::awaitable<void> emit_all(Out out) {
    if (!file_) open();
    for (;;) {
      co_await detail::emit_lines(out, lines_);
      const auto bytes = file_->read();
      if (bytes.empty()) break;
      lines_.append(bytes);
      // Text without a line end never suspends in emit_lines(), so let the loop run other work here.
      co_await detail::yield_to(*out.loop());
    }
    // Files in /sys are shorter than their size says, so the position alone proves nothing.
    if (const auto size = file_->status().size; file_->position() < size && file_->status_now().size < size) {
      out.report(
          std::make_exception_ptr(Unavailable(format_.subject + ": lost " + std::to_string(size - file_->position()) +
                                              " bytes, because the file was truncated before they were read")));
    } else {
      lines_.end();
      co_await detail::emit_lines(out, lines_);
    }
    file_.reset();
  }

 private:
  void open() {
    file_ = detail::FollowedFile::open(path_, false);
    if (skipped_ > 0) lines_.skip_lines(*file_, skipped_);
  }

  const std::string path_;
  const detail::LineFormat format_;
  detail::LineReader lines_;
  std::shared_ptr<detail::FollowedFile> file_;
  std::uint64_t skipped_ = 0;
};

// Takes the lines of a tail, and looks after its files while a slow stream delivers them. A timer does that if the
// stream makes the source wait, and next() does it if the stream blocks the loop.
class Lookout {
 public:
  Lookout(std::shared_ptr<Loop> loop, detail::Tail& tail, Duration interval)
      : loop_(std::move(loop)), tail_(tail), interval_(interval) {
    plan();
  }
  ~Lookout() { loop_->cancel(timer_); }
  Lookout(const Lookout&) = delete;
  Lookout& operator=(const Lookout&) = delete;

  std::optional<std::string> next() {
    if (loop_->now() >= due_) look();
    return tail_.next();
  }

 private:
  void look() {
    loop_->cancel(timer_);
    tail_.look();
    plan();
  }
  void plan() {
    due_ = loop_->now() + interval_;
    timer_ = loop_->call_at(due_, [this] { look(); });
  }

  const std::shared_ptr<Loop> loop_;
  detail::Tail& tail_;
  const Duration interval_;
  TimePoint due_;
  Loop::Timer timer_;
};

asio::awaitable<void> emit_tail(Out out, detail::Tail& tail, Duration poll_interval) {
  const auto loop = out.loop();
  detail::ChangeWait changes(loop, tail.watch());
  for (;;) {
    {
      Lookout lines(loop, tail, poll_interval);
      co_await detail::emit_lines(out, lines);
    }
    if (const auto idle = tail.read(loop->now())) {
      co_await detail::emit_lines(out, tail);  // there are no lines, but there may be errors
      co_await changes.wait(*idle);
    } else {
      co_await detail::yield_to(*loop);
    }
  }
}

// State that survives stop(), so that the next start() continues where this one stopped.
struct TextFile {
  // Runs in the first start(), so that lines written after it, or a file rotated after it, are not missed.
  void open() {
    std::call_once(opened, [this] {
      if (options.tail) {
        tail.emplace(path, format, options.poll_interval, options.from_end);
      } else {
        whole.emplace(path, format, options.from_end);
      }
    });
  }

  const std::string path;
  const FromTextfileOptions options;
  const detail::LineFormat format;
  std::once_flag opened = {};
  std::optional<detail::Tail> tail = {};
  std::optional<WholeFile> whole = {};
};

asio::awaitable<void> emit_text(Out out, std::shared_ptr<TextFile> text) {
  if (text->tail) {
    co_await emit_tail(out, *text->tail, text->options.poll_interval);
  } else {
    co_await text->whole->emit_all(out);
  }
}

}  // namespace

Source<std::string> from_textfile(const std::string& path, FromTextfileOptions options) {
  options.poll_interval.positive("from_textfile(): poll_interval");
  const LoopRef loop = std::exchange(options.loop, {});
  detail::LineFormat format{"from_textfile('" + path + "')", std::nullopt, options.max_line_bytes};
  if (!options.delimiter.is_default()) format.delimiter = static_cast<const std::string&>(options.delimiter);
  const detail::LineReader checked(format);
  const std::shared_ptr<TextFile> text(new TextFile{path, options, format});
  return detail::make_coroutine_source<std::string>("from_textfile", [text](Out out) { return emit_text(out, text); },
                                                    {loop, !options.tail, [text] { text->open(); }});
}

}  // namespace penstock
