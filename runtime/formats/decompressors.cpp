// Lets file sources read files that are compressed with gzip or zstd. The core of the runtime links neither library. It
// finds these decompressors through the weak symbol penstock_new_decompressor, if the program links this library of
// formats. runtime/sources/text/decompressor.hpp explains the interface. A file may consist of several compressed
// parts, as `cat a.gz b.gz` makes it.
#define ZLIB_CONST
#include <zlib.h>
#include <zstd.h>

#include <algorithm>
#include <array>
#include <new>

#include "penstock/error.hpp"
#include "runtime/sources/text/decompressor.hpp"

namespace penstock::detail {
namespace {

using Decompressed = std::array<char, std::size_t{64} << 10>;  // the buffer for the result of one take()

// Decompresses gzip with zlib, and starts again after each complete part.
class Gzip final : public Decompressor {
 public:
  Gzip() {
    constexpr int kWithGzipHeader = 16;
    if (inflateInit2(&stream_, MAX_WBITS + kWithGzipHeader) != Z_OK) throw std::bad_alloc();
  }
  ~Gzip() override { inflateEnd(&stream_); }
  Gzip(const Gzip&) = delete;
  Gzip& operator=(const Gzip&) = delete;

  std::string_view take(std::string_view& input) override {
    if (is_complete_) {                                                            // another part may follow
      input.remove_prefix(std::min(input.find_first_not_of('\0'), input.size()));  // zeros may pad the end of a part
      if (input.empty()) return {};
      inflateReset(&stream_);
    }
    stream_.next_in = reinterpret_cast<const Bytef*>(input.data());
    stream_.avail_in = static_cast<uInt>(input.size());
    stream_.next_out = reinterpret_cast<Bytef*>(output_.data());
    stream_.avail_out = static_cast<uInt>(output_.size());
    const int result = inflate(&stream_, Z_NO_FLUSH);
    if (result != Z_OK && result != Z_STREAM_END && result != Z_BUF_ERROR) {
      throw Error(stream_.msg != nullptr ? stream_.msg : zError(result));
    }
    is_complete_ = result == Z_STREAM_END;
    input.remove_prefix(input.size() - stream_.avail_in);
    return {output_.data(), output_.size() - stream_.avail_out};
  }

  bool is_complete() const override { return is_complete_; }

 private:
  z_stream stream_{};
  Decompressed output_{};
  bool is_complete_ = false;
};

// Decompresses zstd with the largest window. `zstd --long=31` needs a window of 2 GiB, which is the most that the
// library supports.
class Zstd final : public Decompressor {
 public:
  Zstd() {
    if (stream_ == nullptr) throw std::bad_alloc();
    ZSTD_DCtx_setParameter(stream_, ZSTD_d_windowLogMax, ZSTD_dParam_getBounds(ZSTD_d_windowLogMax).upperBound);
  }
  ~Zstd() override { ZSTD_freeDStream(stream_); }
  Zstd(const Zstd&) = delete;
  Zstd& operator=(const Zstd&) = delete;

  std::string_view take(std::string_view& input) override {
    if (input.empty() && !has_more_) return {};  // the library takes calls without progress for an error
    ZSTD_inBuffer in{input.data(), input.size(), 0};
    ZSTD_outBuffer out{output_.data(), output_.size(), 0};
    const std::size_t result = ZSTD_decompressStream(stream_, &out, &in);
    if (ZSTD_isError(result) != 0) throw Error(ZSTD_getErrorName(result));
    is_complete_ = result == 0;
    has_more_ = !is_complete_ && out.pos == out.size;
    input.remove_prefix(in.pos);
    return {output_.data(), out.pos};
  }

  bool is_complete() const override { return is_complete_; }

 private:
  ZSTD_DStream* const stream_ = ZSTD_createDStream();
  Decompressed output_{};
  bool is_complete_ = false;
  bool has_more_ = false;  // the last call has filled output_, so the library may hold further bytes
};

}  // namespace

Decompressor* penstock_new_decompressor(Compression compression) {
  if (compression == Compression::kGzip) return new Gzip;
  return new Zstd;
}

}  // namespace penstock::detail
