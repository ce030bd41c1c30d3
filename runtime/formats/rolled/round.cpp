// Writes a complete file from its rows in the spool.
#include "runtime/formats/rolled/round.hpp"

#include <exception>
#include <string_view>

#include "penstock/error.hpp"

namespace penstock::detail::rolling {
namespace {

// The output of a FileEncoder. It joins small writes. add() stores an error instead of throwing it, because an
// exception must not pass through the encoder's library. check() throws it later.
class EncodedBytes {
 public:
  explicit EncodedBytes(DiskFile& file) : file_(file) {}

  void add(std::string_view bytes) noexcept {
    constexpr std::size_t kBufferBytes = std::size_t{128} << 10;
    try {
      if (buffer_.size() + bytes.size() < kBufferBytes) return static_cast<void>(buffer_ += bytes);
      flush();
      append(bytes);
    } catch (...) {
      error_ = std::current_exception();
    }
  }
  void check() const {
    if (error_) std::rethrow_exception(error_);
  }
  void flush() {
    check();
    append(buffer_);
    buffer_.clear();
  }

 private:
  void append(std::string_view bytes) {
    file_.write_at(size_, bytes);
    size_ += bytes.size();
  }

  DiskFile& file_;
  std::uint64_t size_ = 0;
  std::string buffer_;
  std::exception_ptr error_;
};

}  // namespace

void Round::write(Chunk last, DiskFile& file, const RolledFormat& format, const std::stop_token& stop) const {
  EncodedBytes out(file);
  const auto encoder = format.open([&out](std::string_view bytes) { out.add(bytes); });
  read_chunks(folder, last, [&](const Rows& rows) {
    if (stop.stop_requested()) throw Unavailable("the sink was destroyed");
    if (rows.are_packed) {
      encoder->add_packed(rows.bytes);
    } else {
      encoder->add(rows.bytes, rows.count);
    }
    out.check();
  });
  encoder->finish();
  out.flush();
}

}  // namespace penstock::detail::rolling
