// The settings of a client's connection.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <string>

#include "penstock/loop.hpp"
#include "proto/access/credentials.hpp"

namespace penstock::proto_channel {
class InProcessChannel;
}

namespace penstock::client {

struct DriverOptions {
  std::string address;                                       // host:port
  std::shared_ptr<proto_channel::InProcessChannel> channel;  // instead of the address: inside one process
  std::string name;                                          // shown in the dashboard
  unsigned weight = 1;
  proto_access::Credentials credentials;
  std::string worker;    // for the client of a worker's tasks
  std::string task_key;  // the same
  std::chrono::milliseconds connect_timeout{5000};
  std::size_t max_tasks = 1'000'000;  // see Driver::wait_for_room()
  std::size_t max_bytes = std::size_t{2} << 30;
  bool shared_memory = true;     // for large arguments, if the scheduler is on this machine
  bool upload = false;           // offers this program to workers that do not have it
  bool has_own_workers = false;  // of a local cluster: users do not start others for it
  std::shared_ptr<Loop> loop;
  bool show_elements = false;        // as in ClientOptions
  bool show_output = false;          // the same
  unsigned threads_per_process = 1;  // 0: unlimited
  bool may_share = true;             // workers without a supervisor may run its tasks, until it calls set_up()
  bool needs_processes = true;       // false: the workers themselves serve only this client
  bool has_thread_workers = false;   // its tasks run in this process
  std::string tenant = {};           // for the client of an own process's tasks
};

}  // namespace penstock::client
