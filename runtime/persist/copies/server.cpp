// Recognises the address of a state in PostgreSQL, checks that the graph could continue on another machine, and waits
// as a standby until this copy of the program gets a shard.
#include "runtime/persist/copies/server.hpp"

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <iostream>
#include <utility>

#include "penstock/detail/utf8.hpp"
#include "penstock/error.hpp"
#include "penstock/log.hpp"
#include "runtime/exchange/exchange.hpp"
#include "runtime/files/object_store.hpp"
#include "runtime/loop/interrupts.hpp"
#include "runtime/persist/copies/standby_check.hpp"
#include "runtime/state/afresh.hpp"

// Null unless the program links penstock::postgres.
extern "C" [[gnu::weak]] const penstock::detail::StateServer* penstock_state_server();

namespace penstock::detail {
namespace {

const StateServer* replaced_state_server = nullptr;

// Exits the process when a signal reaches a standby. persist() can neither return without a state nor throw, which
// would abort most programs. It uses quick_exit(), because other threads still use static objects.
void end_standby(int /*signal*/) {
  log(LogLevel::kInfo, "persist", "a signal ends this standby");
  std::cout.flush();
  std::fflush(stdout);
  std::quick_exit(0);
}

}  // namespace

// A connection string consists of words such as host=db. But a path such as "host=7/state.db" looks similar, so an
// existing file wins, and the ending .db counts against a server.
bool is_server_address(const std::string& location) {
  if (location.starts_with("postgresql://") || location.starts_with("postgres://")) return true;
  if (std::error_code unknown; std::filesystem::exists(location, unknown)) return false;
  if (location.find("://") != std::string::npos) throw Error("the address of a state must begin with postgresql://");
  const std::string words = " " + location;
  const auto has_key = [&words](const std::string& key) {
    return words.find(" " + key + "=") != std::string::npos || words.find(" " + key + " =") != std::string::npos;
  };
  if (has_key("password") || has_key("dbname")) return true;
  if (location.find_first_of("/.") == std::string::npos && (has_key("user") || has_key("port"))) return true;
  return !location.ends_with(".db") && std::ranges::any_of(std::array{"host", "hostaddr", "service"}, has_key);
}

void replace_state_server(const StateServer* server) { replaced_state_server = server; }

const StateServer& state_server() {
  if (replaced_state_server != nullptr) return *replaced_state_server;
  if (penstock_state_server != nullptr) return *penstock_state_server();
  throw Error("a state in PostgreSQL needs the library penstock::postgres. Link the program with it");
}

void check_state_name(const std::string& what, const std::string& name) {
  constexpr std::size_t kLongestName = 200;
  if (name.size() <= kLongestName && name.find('\0') == std::string::npos && valid_utf8(name) == name) return;
  throw Error(what + " must be a text of at most " + std::to_string(kLongestName) + " bytes in UTF-8");
}

void check_can_move(const std::string& subject, const SnapshotPlan& graph_plan, const PersistOptions& options) {
  std::string problems;
  std::string files;
  const auto is_local = [](const FileUse& file) { return !is_object_path(file.path); };
  for (const NodePlan& plan : graph_plan.nodes) {
    if (plan.node->facts().can_be_durable && plan.state.has_state) {
      problems += "\n" + plan.title() +
                  " is durable, and its journal needs a state file. Let another program receive the messages, and "
                  "write them to Kafka or a table";
    } else if (!plan.state.spec.local_files.empty() || std::ranges::any_of(plan.state.spec.files, is_local)) {
      files += "\n" + plan.title() + " uses '" +
               (plan.state.spec.local_files.empty() ? plan.state.spec.files.front().path
                                                    : plan.state.spec.local_files.front()) +
               "'";
      if (!std::ranges::all_of(plan.state.spec.files, is_local))
        files += " for the rows of unfinished objects. PENSTOCK_SPOOL_DIR chooses another folder";
    }
  }
  if (!files.empty() && !options.shared_files)
    problems += files + "\nIf all machines share these files under the same paths, add {.shared_files = true}";
  if (!problems.empty())
    throw Error(subject + ": an instance on another machine could not continue this graph." + problems);
}

std::unique_ptr<StateStore> wait_for_state(const std::string& subject, const std::string& address,
                                           const PersistOptions& options, const std::optional<Shard>& fixed,
                                           const SnapshotPlan& graph_plan, StandbyMark& mark) {
  if (options.name.empty())
    throw Error(subject +
                R"(: the state needs a name that all instances of the program share, such as {.name = "billing"})");
  check_state_name(subject + ": name", options.name);
  const Duration timeout = options.takeover_after;
  if (timeout < std::chrono::milliseconds{100} || timeout > std::chrono::hours{1})
    throw Error(subject + ": takeover_after must be from 100 ms to 1 h");
  // The claim tells the server which state this copy wants, and what to do while it waits.
  StateClaim claim{subject, address, options.name, std::nullopt, fixed ? fixed->count : options.shards, timeout};
  if (fixed) claim.shard = static_cast<std::size_t>(fixed->index);
  // A standby that starts afresh would drop the state at its takeover.
  claim.may_stand_by = !is_asked_to_start_afresh();
  claim.is_interrupted = [life = graph_plan.nodes.front().node->life()] { return life->is_interrupted(); };
  for (const NodePlan& plan : graph_plan.nodes) {
    // A connector's health probe lets the standby find out whether it reaches that connector's server. A source without
    // a state cannot read its elements again, so it is also listed in servers_without_replay.
    if (exchange_of(*plan.node) != nullptr) claim.has_exchange = true;
    if (plan.state.spec.health_probe) claim.servers.push_back(plan.state.spec.health_probe);
    if (plan.is_root && !plan.state.has_state) claim.servers_without_replay.push_back(plan.state.spec.health_probe);
  }
  const Interrupts interrupts(end_standby);
  StandbyCheck check(claim, graph_plan, options, mark);
  claim.while_waiting = std::bind_front(&StandbyCheck::look, &check);
  return state_server().take(std::move(claim));
}

}  // namespace penstock::detail
