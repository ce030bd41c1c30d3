// Reads and writes the state file. docs/state-file.md describes its format.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "runtime/persist/database.hpp"
#include "runtime/persist/snapshot.hpp"

namespace penstock::detail {

inline constexpr std::uint64_t kStateFormat = 1;

// The columns of a node that stay the same during a run.
struct FileNodeHeader {
  static constexpr std::uint64_t kMayVanish = 1;     // Penstock has given it its name
  static constexpr std::uint64_t kWasForgotten = 2;  // so PersistOptions::forget has done its work

  std::uint64_t id = 0;  // 0 for a node that is not in the file
  std::string name;
  std::string kind;
  std::string signature;           // one line for each slot
  std::string recorded_signature;  // the same
  std::uint64_t flags = 0;
};

struct FileHeader {
  std::vector<FileNodeHeader> nodes;   // in the order of the plans
  std::vector<std::uint64_t> dropped;  // the ids of nodes that the first snapshot removes
};

struct StoredNode {
  FileNodeHeader header;
  std::string position;
  std::uint64_t keys = 0;
  std::string state;
  std::string watermarks;
  std::string recorded;
  std::vector<LoadedRow> rows;  // sorted by key
};

struct StoredState {
  std::uint64_t number = 0;  // of the snapshot; 0 in a new file
  std::chrono::system_clock::time_point taken_at;
  std::vector<StoredNode> nodes;
  std::deque<std::string> blocks;  // have the values of the rows
};

// It has the file to itself. Not thread-safe.
class StateFile {
 public:
  // So long it waits for a program that is just ending.
  static constexpr std::chrono::milliseconds kPatience{1000};

  // Both throw Error if the file is in use, foreign, damaged or too new, and std::bad_alloc without memory. `shown` stands for the path in messages.
  explicit StateFile(const std::string& path, const std::string& shown = "");
  StoredState read();

  // Synchronises the output files, and commits all changes or none. The nodes must be finished. Throws Error. Returns false if a
  // periodic snapshot has no changes, so that nothing was written.
  bool write(const FileHeader& header, const Snapshot& snapshot);
  // Throws Error.
  void copy_to(const std::string& path);
  std::uint64_t size() const;
  // Of the last snapshot.
  std::uint64_t number() const { return number_; }

 private:
  // A process loses SQLite's locks when it closes any descriptor of the file, such as that of a backup. This lock stays.
  class Claim {
   public:
    Claim() = default;
    ~Claim();
    Claim(const Claim&) = delete;
    Claim& operator=(const Claim&) = delete;

    // Returns false if somebody else has the lock. It leaves other errors to SQLite.
    bool take(const std::string& path);
    int file() const { return file_; }

   private:
    int file_ = -1;
  };

  void open();
  void read_nodes(StoredState& state);
  void read_rows(StoredState& state);
  void check_sizes(const FileHeader& header, const Snapshot& snapshot) const;
  void shrink();
  void write_all(const FileHeader& header, const Snapshot& snapshot);
  [[noreturn]] void refuse(const DatabaseError& error) const;

  const std::string path_;
  const std::string shown_;
  Claim claim_;  // outlives the database, because closing a descriptor ends SQLite's locks
  std::optional<Database> database_;
  bool is_new_ = false;
  bool is_adopted_ = false;
  std::uint64_t number_ = 0;
  std::optional<std::size_t> digest_;     // of that snapshot
  std::uint64_t free_after_failure_ = 0;  // in bytes, when shrink() has last failed
};

}  // namespace penstock::detail
