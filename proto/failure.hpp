// Why a task failed, in the words that client, scheduler and worker share. Does not depend on protobuf.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace penstock::proto_failure {

// The numbers are those of FailureKind in cluster.proto.
enum class FailureKind : std::uint8_t {
  kRaised = 1,            // the function threw
  kWorkerLost = 2,        // too many workers died while running it
  kCodeNotAvailable = 3,  // no worker has its code
  kNoWorker = 4,          // no worker is connected, or none with enough resources
  kBadArguments = 5,      // the input could not be decoded, or the result not encoded
  kRefused = 6,           // a limit was exceeded, or the plan is unknown
  kCancelled = 7,
  kInputLost = 8,  // a stored or broadcast value that it needs could not be read
  kTimedOut = 9,   // it exceeded the timeout of its plan
};

struct Failure {
  FailureKind kind = FailureKind::kRaised;
  std::string type = {};                        // of the exception
  std::string text = {};                        // the exception's what(), or an explanation by Penstock
  std::string task = {};                        // the name of the plan, or of the stage that threw
  std::string worker = {};                      // its name; empty if the task never ran
  std::uint32_t attempt = 0;                    // 1 for the first dispatch; 0 if the task never ran
  std::vector<std::uint32_t> lost_inputs = {};  // for kInputLost: indexes into the task's stored inputs
  std::uint32_t lost_workers = 0;               // for kInputLost: how many workers died while running it
  bool outage = false;                          // the task is not at fault
  bool in_setup = false;                        // with `outage`: something that all tasks of the plan need has failed
  std::string output = {};                      // the last lines that the task has printed
  std::string cause = {};                       // the encoded exception; can be empty

  friend bool operator==(const Failure&, const Failure&) = default;
};

}  // namespace penstock::proto_failure
