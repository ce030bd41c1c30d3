// Stores the files of clients' programs while they are uploaded and while hosts read them. The core decides which files
// there are.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/strings/cord.h"
#include "penstock/detail/mutex.hpp"
#include "proto/sha256.hpp"
#include "scheduler/core/action.hpp"
#include "scheduler/core/event.hpp"

namespace penstock::scheduler {

// A piece of a program, as in cluster.proto.
struct ProgramPiece {
  std::string sha256;
  std::uint64_t offset = 0;
  std::string bytes;
  std::string failure;
};

// Thread-safe. Has its own lock, so that computing checksums does not block the scheduler.
class ProgramStore {
 public:
  void expect(const SendProgramRequest& request);
  // Returns an event for the core if the file is complete or the upload has failed. Ignores pieces that nothing
  // expects.
  std::optional<Event> add(ClientId client, ProgramPiece&& piece);
  void drop(const std::string& sha256);
  // Returns nothing if the file is missing or incomplete.
  std::optional<absl::Cord> find(const std::string& sha256) const;

 private:
  struct Program {
    ClientId from{};
    std::uint64_t size = 0;
    absl::Cord bytes;
    proto_sha256::Sha256 sum;
    bool complete = false;
  };
  // Returns why the upload has failed, or nothing.
  std::optional<std::string> take(Program& program, ProgramPiece&& piece) PENSTOCK_REQUIRES(mutex_);

  mutable detail::Mutex mutex_;
  std::map<std::string, Program> programs_ PENSTOCK_GUARDED_BY(mutex_);  // by SHA-256
};

}  // namespace penstock::scheduler
