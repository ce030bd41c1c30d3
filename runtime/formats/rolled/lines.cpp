// The encoders of CSV and JSON Lines files: plain, gzip and zstd.
#include <zlib.h>
#include <zstd.h>

#include <algorithm>
#include <memory>
#include <new>
#include <string>
#include <utility>

#include "penstock/detail/formats/rolled_sink.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {
namespace {

constexpr std::size_t kCompressorBytes = std::size_t{128} << 10;

class PlainEncoder final : public FileEncoder {
 public:
  explicit PlainEncoder(Write write) : write_(std::move(write)) {}
  void add(std::string_view rows, std::size_t /*count*/) override { write_(rows); }
  void finish() override {}

 private:
  const Write write_;
};

class GzipEncoder final : public FileEncoder {
 public:
  explicit GzipEncoder(Write write) : write_(std::move(write)), out_(kCompressorBytes, '\0') {
    constexpr int kLevel = 3;  // the best of zlib's fast method
    constexpr int kWithGzipHeader = MAX_WBITS + 16;
    if (deflateInit2_(&stream_, kLevel, Z_DEFLATED, kWithGzipHeader, 8, Z_DEFAULT_STRATEGY, ZLIB_VERSION,
                      sizeof stream_) != Z_OK)
      throw std::bad_alloc();
  }
  ~GzipEncoder() override { deflateEnd(&stream_); }
  GzipEncoder(const GzipEncoder&) = delete;
  GzipEncoder& operator=(const GzipEncoder&) = delete;

  void add(std::string_view rows, std::size_t /*count*/) override {
    for (std::size_t at = 0; at < rows.size(); at += kCompressorBytes)
      pack(rows.substr(at, kCompressorBytes), Z_NO_FLUSH);
  }
  void finish() override { pack({}, Z_FINISH); }

 private:
  void pack(std::string_view bytes, int flush) {
    stream_.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(bytes.data()));
    stream_.avail_in = static_cast<uInt>(bytes.size());
    do {
      stream_.next_out = reinterpret_cast<Bytef*>(out_.data());
      stream_.avail_out = static_cast<uInt>(out_.size());
      if (deflate(&stream_, flush) == Z_STREAM_ERROR) throw Error("zlib cannot compress the rows");
      write_({out_.data(), out_.size() - stream_.avail_out});
    } while (stream_.avail_out == 0);
  }

  const Write write_;
  std::string out_;
  z_stream stream_{};
};

class ZstdEncoder final : public FileEncoder {
 public:
  explicit ZstdEncoder(Write write) : write_(std::move(write)), out_(kCompressorBytes, '\0') {
    if (!context_) throw std::bad_alloc();
    ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_checksumFlag, 1);
  }

  void add(std::string_view rows, std::size_t /*count*/) override {
    for (ZSTD_inBuffer in{rows.data(), rows.size(), 0}; in.pos < in.size;) pack(in, ZSTD_e_continue);
  }
  void finish() override {
    for (ZSTD_inBuffer none{}; pack(none, ZSTD_e_end) > 0;) {
    }
  }

 private:
  std::size_t pack(ZSTD_inBuffer& in, ZSTD_EndDirective directive) {
    ZSTD_outBuffer out{out_.data(), out_.size(), 0};
    const std::size_t left = ZSTD_compressStream2(context_.get(), &out, &in, directive);
    if (ZSTD_isError(left) != 0) throw Error(std::string("zstd cannot compress the rows: ") + ZSTD_getErrorName(left));
    write_({out_.data(), out.pos});
    return left;
  }

  const Write write_;
  std::string out_;
  const std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context_{ZSTD_createCCtx(), &ZSTD_freeCCtx};
};

std::unique_ptr<FileEncoder> encoder_for_path(const std::string& path, FileEncoder::Write write) {
  if (path.ends_with(".gz")) return std::make_unique<GzipEncoder>(std::move(write));
  if (path.ends_with(".zst")) return std::make_unique<ZstdEncoder>(std::move(write));
  return std::make_unique<PlainEncoder>(std::move(write));
}

}  // namespace

RolledFormat rolled_lines(const RecordFile::Setup& setup) {
  const std::string subject = std::string(setup.kind) + "('" + setup.path + "'): ";
  if (setup.truncate) throw Error(subject + "rolled output never changes a file. Remove the option truncate");
  for (const char* const other : {".bz2", ".xz", ".zip", ".lz4", ".zstd", ".gzip"}) {
    if (setup.path.ends_with(other)) throw Error(subject + "the sink cannot write " + other + ". Use .gz or .zst");
  }
  const auto encode = [setup, line = std::string()](const void* row, std::string& rows) mutable {
    line.clear();
    setup.format(row, line);
    rows.append(line).append(setup.end_of_line);
  };
  const std::string start =
      (setup.byte_order_mark ? "\xEF\xBB\xBF" : "") + (setup.header.empty() ? "" : setup.header + setup.end_of_line);
  const auto open = [start, path = setup.path](FileEncoder::Write write) {
    auto encoder = encoder_for_path(path, std::move(write));
    encoder->add(start, 0);
    return encoder;
  };
  return {setup.kind, setup.layout, encode, open};
}

}  // namespace penstock::detail
