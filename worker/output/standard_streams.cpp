// Hooks into std::cout, stdout and the other standard streams, so that the worker knows which task prints which text.
// The text still reaches its usual destination.
#include "worker/output/standard_streams.hpp"

#include <stdio_ext.h>
#include <sys/types.h>
#include <ext/stdio_sync_filebuf.h>

#include <array>
#include <atomic>
#include <cstdio>
#include <iostream>
#include <streambuf>
#include <string_view>

#include "penstock/detail/fork.hpp"
#include "worker/output/task_output.hpp"

namespace penstock::worker {
namespace {

// Passes the text to the task of the calling thread. A child process that a task has forked passes nothing on.
void note_printed(std::string_view bytes) {
  TaskOutput* const output = TaskOutput::current();
  if (output != nullptr && !detail::cluster_stayed_in_parent()) output->write(bytes);
}

// Stands before the buffer of a C++ stream. It has no buffer of its own, so each call comes from the thread that
// prints.
class WatchedBuffer final : public std::streambuf {
 public:
  explicit WatchedBuffer(std::streambuf* original) : original_(original) {}

 private:
  std::streamsize xsputn(const char* bytes, std::streamsize size) override {
    note_printed({bytes, static_cast<std::size_t>(size)});
    return original_->sputn(bytes, size);
  }
  int_type overflow(int_type next) override {
    if (traits_type::eq_int_type(next, traits_type::eof())) return sync() == 0 ? traits_type::not_eof(next) : next;
    const char byte = traits_type::to_char_type(next);
    return xsputn(&byte, 1) == 1 ? next : traits_type::eof();
  }
  int sync() override { return original_->pubsync(); }

  std::streambuf* const original_;
};

// Stands before a C stream. Its unbuffered replacement copies each text to the task's output, and writes it to the
// original.
struct WatchedFile {
  std::FILE* original = nullptr;
  std::FILE* spare = nullptr;  // only lends its state for wide characters
  std::FILE* replacement = nullptr;
};

ssize_t write_watched(void* cookie, const char* bytes, std::size_t size) {
  const auto& file = *static_cast<const WatchedFile*>(cookie);
  // If a task has given the stream a buffer, the bytes may be those of any thread.
  if (__fbufsize(file.replacement) <= 1) note_printed({bytes, size});
  const std::size_t written = std::fwrite(bytes, 1, size, file.original);
  return std::fflush(file.original) == 0 ? static_cast<ssize_t>(written) : 0;
}

// glibc allows programs to assign other streams to stdout and stderr.
void watch_file(std::FILE*& stream, WatchedFile& file) {
  cookie_io_functions_t functions{};
  functions.write = write_watched;
  file = {stream, fdopen(fileno(stream), "w")};
  if (file.spare != nullptr) file.replacement = fopencookie(&file, "w", functions);
  if (file.replacement == nullptr) return;
  std::setvbuf(file.replacement, nullptr, _IONBF, 0);
  // For this kind of stream, fileno() and wprintf() would fail, and freopen() would crash. With these members, the last
  // two turn it into an ordinary file.
  file.replacement->_fileno = fileno(stream);
  file.replacement->_wide_data = file.spare->_wide_data;
  file.replacement->_mode = 0;
  stream = file.replacement;
}

// Gives the stream a buffer that is never freed. rdbuf() would clear the stream's state, so that is restored.
void replace_buffer(std::ostream& stream, std::streambuf* buffer) {
  detail::never_free(buffer);
  const std::ios::iostate state = stream.rdstate();  // the program may have silenced the stream
  stream.rdbuf(buffer);
  stream.clear(state);
}

// Whether the C++ streams are still synchronised with C's. With the argument true, libstdc++ changes nothing.
bool is_synchronised() { return std::ios::sync_with_stdio(true); }

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): it describes the global streams
constinit std::atomic<bool> watches_synchronised_streams{false};

}  // namespace

// Nothing is ever destroyed, because the destructors of other objects may print.
void watch_standard_streams() {
  for (std::ostream* const stream : {&std::cout, &std::cerr, &std::clog}) {
    if (stream->rdbuf() != nullptr) replace_buffer(*stream, new WatchedBuffer(stream->rdbuf()));
  }
  watches_synchronised_streams = is_synchronised();
  static constinit std::array<WatchedFile, 2> files;
  watch_file(stdout, files[0]);
  watch_file(stderr, files[1]);
}

// After sync_with_stdio(false), the C++ streams are made to write to the watched C streams, because their new buffers
// are not thread-safe.
void keep_watching_standard_streams() {
  // This acts only once, on the first thread that finds the synchronisation switched off.
  if (!watches_synchronised_streams || is_synchronised() || !watches_synchronised_streams.exchange(false)) return;
  for (std::ostream* const stream : {&std::cout, &std::cerr, &std::clog}) {
    stream->flush();
    replace_buffer(*stream, new __gnu_cxx::stdio_sync_filebuf<char>(stream == &std::cout ? stdout : stderr));
  }
}

}  // namespace penstock::worker
