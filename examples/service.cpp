// A service that processes the lines of a growing file, and continues where it ended when it is started again.
//
//   example_service orders.log orders.offset
//
// It prints the lines in batches. Ctrl-C and SIGTERM stop it without losing a line: it prints the incomplete batch and
// saves how far it has come. After a crash, it processes the lines of the last second again. Chapter 13 of the guide
// explains the parts.
#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <mutex>
#include <penstock/runtime.hpp>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

using namespace std::chrono_literals;

// The offset up to which a file has been processed.
class Bookmark {
 public:
  explicit Bookmark(std::uint64_t offset) : end_(offset) {}

  // For the line between these two offsets.
  penstock::Token token(std::uint64_t begin, std::uint64_t end) {
    const std::lock_guard lock(mutex_);
    in_flight_.insert(begin);
    end_ = end;
    return penstock::Token::with_result([this, begin](bool done) {
      const std::lock_guard lock_again(mutex_);
      if (done) in_flight_.erase(begin);  // otherwise the next run begins here
    });
  }

  // All lines before this offset have been processed.
  std::uint64_t offset() const {
    std::lock_guard lock(mutex_);
    return in_flight_.empty() ? end_ : *in_flight_.begin();
  }

 private:
  mutable std::mutex mutex_;           // tokens are released on any thread
  std::set<std::uint64_t> in_flight_;  // where these lines begin
  std::uint64_t end_;                  // of the last line that was emitted
};

// Emits the lines after the bookmark, and those that are appended later.
penstock::Source<std::string> follow(std::filesystem::path path, Bookmark& bookmark) {
  return penstock::from_coroutine<std::string>(
      [path, &bookmark, end = bookmark.offset()](penstock::Emitter<std::string> out) mutable -> asio::awaitable<void> {
        for (;;) {
          std::ifstream file(path);
          file.seekg(static_cast<std::streamoff>(end));
          for (std::string line; std::getline(file, line) && !file.eof();) {  // at eof the line may be incomplete
            const auto begin = std::exchange(end, end + line.size() + 1);
            penstock::Token token = bookmark.token(begin, end);
            co_await out.emit(line, std::move(token));
          }
          co_await out.pause(200ms);
        }
      });
}

std::uint64_t load(const std::filesystem::path& path) {
  std::uint64_t offset = 0;  // the first run has no file
  std::ifstream(path) >> offset;
  return offset;
}

// Replaces the file in one step, so that a crash leaves the old offset or the new one.
void save(const std::filesystem::path& path, std::uint64_t offset) {
  const auto next = path.string() + ".new";
  std::ofstream file(next);
  file << offset << std::flush;
  if (!file) throw std::runtime_error("cannot write " + next);
  std::filesystem::rename(next, path);
}

void print(const std::vector<std::string>& batch) {
  for (const auto& line : batch) std::cout << line << ' ';
  std::cout << std::endl;
}

void log_error(std::exception_ptr error) { std::cerr << "error: " << penstock::Failure{error, ""}.text() << '\n'; }

int main(int argc, char** argv) {
  if (argc != 3) {
    std::cerr << "usage: example_service FILE OFFSET_FILE\n";
    return 2;
  }
  const std::filesystem::path saved = argv[2];
  asio::io_context io;
  asio::signal_set signals(io, SIGINT, SIGTERM);  // before start(), so that no signal is missed
  signals.async_wait([](std::error_code, int) {});

  Bookmark bookmark(load(saved));  // must outlive the stream
  const auto lines = follow(argv[1], bookmark);
  lines.set_error_handler(log_error);
  lines.partition(3, {.timeout = 5s}).sink(print);

  const auto progress = penstock::from_periodic([&] { return bookmark.offset(); }, 1s);
  progress.set_error_handler(log_error);
  progress.sink([&](std::uint64_t offset) {
    save(saved, offset);
    std::cerr << "processed " << offset << " bytes\n";
  });

  lines.start();
  progress.start();
  io.run();         // blocks until a signal arrives; the streams run on their own thread
  signals.clear();  // a second Ctrl-C ends the program at once

  lines.stop();
  progress.stop();
  try {
    progress.drain();  // its last save() has returned
    lines.close();     // prints the incomplete batch
  } catch (const std::exception&) {
    // log_error() has reported it.
  }
  save(saved, bookmark.offset());
}
