// The *surroundings* of a process are its working directory, time zone and locale. A worker takes those of its client.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "globals.pb.h"

namespace penstock::proto_globals {

// Returns a random number that identifies this process.
std::uint64_t number_of_process();

// The surroundings of this process at one moment. Not thread-safe.
class OwnSurroundings {
 public:
  void renew();
  // This costs a system call.
  bool has_same_folder() const;
  bool has_same_zone_and_locale() const;
  const v1::Surroundings& message() const { return message_; }

 private:
  std::string folder_;
  std::optional<std::string> zone_;  // the variable TZ
  v1::Surroundings message_;
};

// Gives this process the surroundings. Returns why that is not possible, or an empty text. If the working directory does
// not exist here, relative paths lead nowhere afterwards.
std::string adopt(const v1::Surroundings& surroundings);

// Returns the client's working directory if this process could not enter it, or else an empty text. Thread-safe.
std::string missing_folder();

}  // namespace penstock::proto_globals
