// Ids, results and limits of the worker core.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "absl/strings/cord.h"
#include "proto/allocation.hpp"
#include "proto/failure.hpp"

namespace penstock::worker {

// The scheduler chooses these ids. They are valid only within one connection.
enum class TaskId : std::uint64_t {};
enum class PlanId : std::uint64_t {};
enum class ClientId : std::uint64_t {};

using Duration = std::chrono::nanoseconds;
using TimePoint = std::chrono::steady_clock::time_point;  // the driver passes it in

using proto_failure::Failure;
using proto_failure::FailureKind;
using proto_resources::AllocationPtr;

class StoredValue;

// The worker stores the value.
struct Kept {
  std::shared_ptr<const StoredValue> value;
};

// The encoded results of a batch in which some tasks have failed.
struct PartlyFailed {
  std::string value;
  std::vector<Failure> failures;  // the first few
  bool all_failed = false;
};

// Facts about a value that the scheduler cannot see, as in the message TaskDone.
struct ValueRemarks {
  bool found_no_room = false;
  bool is_inconclusive = false;
  std::string hidden_error = {};
};

// The encoded value, the failure, or a value that this worker stores.
using Result = std::variant<std::string, Failure, Kept, PartlyFailed>;

// The client that has caused a task. For a task of a task, that is not the client that has submitted it.
struct Account {
  ClientId client{};
  bool shows_output = false;  // it wants the lines that the task prints
};

// A task that still runs, although the scheduler has forgotten it.
struct AbandonedTask {
  std::uint32_t thread = 0;
  std::uint32_t run_slot = 0;
  ClientId client{};  // 0: of an earlier session
  Duration run{};     // until now
  AllocationPtr resources = nullptr;
  std::string function = {};  // the driver adds it
};

// Changes whenever the scheduler must be told about abandoned tasks. Otherwise it would take their threads and resources
// for free.
struct AbandonedCounts {
  std::uint32_t run_slots = 0;
  std::uint32_t tasks = 0;    // including those that wait for other tasks
  std::uint64_t cancels = 0;  // that the worker has handled in this session

  friend bool operator==(const AbandonedCounts&, const AbandonedCounts&) = default;
};

struct Abandoned {
  AbandonedCounts counts;
  std::vector<AbandonedTask> tasks;
};

// The maximum number of queued tasks for each thread: twice as many as a scheduler sends in advance.
inline constexpr std::size_t kMaxQueuedPerThread = 8192;

// A scheduler queues neither tasks that are this long, nor this much work for a thread, unless its estimate is wrong.
inline constexpr Duration kLongTask = std::chrono::milliseconds(20);

// The core looks at a batch later the more inputs it has, up to this number.
inline constexpr std::size_t kMostCountedInputs = 100;
inline constexpr Duration kLongestQueue = std::chrono::seconds(1);

// The maximum number of tasks that wait for other tasks. Each occupies a thread.
inline constexpr std::size_t kMaxWaitingTasks = 1000;

// The number of idle threads that are kept for tasks that begin to wait. Others end.
inline constexpr std::size_t kMaxSpareThreads = 8;

struct CoreOptions {
  std::uint32_t threads = 1;                     // tasks that run at the same time; at least 1
  std::size_t max_queued = kMaxQueuedPerThread;  // further tasks are returned to the scheduler
};

}  // namespace penstock::worker
