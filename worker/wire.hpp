// Converts between messages of the protocol and the types of the worker. Messages may contain anything.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>

#include <penstock/detail/tasks/stage.hpp>

#include "proto/frame.hpp"
#include "proto/resources.hpp"
#include "worker/binder.hpp"
#include "worker/core/types.hpp"
#include "worker/driver.hpp"

namespace penstock::worker {

// The data that a worker announces to the scheduler.
struct Identity {
  std::string name;
  std::uint32_t threads = 1;
  std::uint64_t memory_limit = 0;  // 0: unlimited
  bool supervised = false;
  std::string task_key;                  // a secret with which its tasks submit tasks
  proto_resources::Resources resources;  // that its tasks can take
  std::string resource_group;            // workers with the same group share their resources; empty: not shared
  std::string values_address;            // of its ValueServer
  Duration leave_when_idle{0};           // as in WorkerOptions
  std::string launcher = {};             // as in WorkerParts
  proto_resources::Units units = {};     // of `resources`
  bool starts_processes = false;         // its supervisor follows ProcessOrders
  std::string parent = {};               // as in WorkerSettings
  std::string tenant = {};               // the same
  Duration leaves_at{0};                 // the same
  std::string site = {};                 // the same
};

namespace wire {

using WorkerBatch = proto_frame::Frame<v1::WorkerBatch>;
using WorkerInbox = proto_frame::Frame<v1::WorkerInbox>;

// Creates the first message of a session, which lists the modules that are loaded at the moment.
void encode_hello(const Identity& identity, WorkerBatch& to);

void encode(const Abandoned& from, v1::AbandonedTasks& to);

// Describes the program and the libraries that are loaded at the moment.
void encode_build(v1::Build& to);

// Moves the payloads out of `from`, and replaces the contents of `to`.
void encode(Outbound& from, const Identity& identity, WorkerBatch& to);

detail::Stage decode_stage(v1::Stage& from);

// Moves the payloads out of `from`, and makes its plans runnable. `to` must be empty.
void decode(WorkerInbox& from, const Binder& bind, Inbound& to);

}  // namespace wire
}  // namespace penstock::worker
