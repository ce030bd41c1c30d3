// The program of this process and its own libraries, for upload to workers that do not have them. They travel as one file: see
// proto/appended_library.hpp.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cluster.pb.h"
#include "penstock/detail/mutex.hpp"

namespace penstock::client {

// Thread-safe.
class OwnProgram {
 public:
  // Reads the whole file once for its SHA-256. An error says why the program cannot be uploaded.
  static absl::StatusOr<std::unique_ptr<OwnProgram>> open();
  ~OwnProgram();
  OwnProgram(const OwnProgram&) = delete;
  OwnProgram& operator=(const OwnProgram&) = delete;

  const v1::ProgramOffer& offer() const { return offer_; }
  // Starts to send the file from its beginning. Returns false if it does not have this SHA-256.
  bool send(const std::string& sha256);
  // Fills in the next piece. Returns false if there is none.
  bool fill(v1::ProgramPiece& piece);

 private:
  struct File {
    int fd;  // stays valid if the file is replaced
    std::uint64_t size;
    std::string label;  // follows its bytes
  };

  OwnProgram() = default;
  bool add_file(const std::string& path);
  void keep_files(std::size_t count);
  void add_libraries();
  std::uint64_t size() const;
  // `offset` is less than size(). The piece is not empty.
  absl::StatusOr<std::string> piece_at(std::uint64_t offset) const;
  absl::Status look();

  std::vector<File> files_;  // the program is the first
  v1::ProgramOffer offer_;
  detail::Mutex mutex_;
  bool sending_ PENSTOCK_GUARDED_BY(mutex_) = false;
  std::uint64_t offset_ PENSTOCK_GUARDED_BY(mutex_) = 0;
};

}  // namespace penstock::client
