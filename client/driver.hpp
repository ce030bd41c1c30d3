// Connects the client core with the connection to the scheduler, the futures and streams of the program, and the threads
// that read stored values. One mutex protects the core. It is never held while other code is called, so actions are
// carried out after it is released.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/change_signal.hpp"
#include "client/core/core.hpp"
#include "client/driver_options.hpp"
#include "client/ending/effects.hpp"
#include "client/fetcher.hpp"
#include "client/handles.hpp"
#include "client/optional_tasks.hpp"
#include "client/own_build.hpp"
#include "client/own_program.hpp"
#include "client/plans.hpp"
#include "client/processes/tenants.hpp"
#include "client/published.hpp"
#include "client/reminders.hpp"
#include "client/run_task.hpp"
#include "client/saved/saved_results.hpp"
#include "client/streams/stream_reports.hpp"
#include "client/verify/verifier.hpp"
#include "client/wait_log.hpp"
#include "client/wire.hpp"
#include "penstock/detail/codec/encoding.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/detail/task_port.hpp"
#include "proto/link/link.hpp"
#include "proto/profile/recordings.hpp"

namespace penstock::client {

using ClientLink = proto_link::Link<v1::ClientBatch, v1::ClientInbox>;

// Thread-safe.
class Driver final : public detail::TaskPort,
                     public RunPort,
                     public ClientLink::Owner,
                     public std::enable_shared_from_this<Driver> {
 public:
  // Called once: OK when the scheduler has accepted the client, or why there is no connection.
  using Ready = std::function<void(absl::Status)>;

  static std::shared_ptr<Driver> start(DriverOptions options, Ready ready);
  ~Driver() override;

  // Ends the connection. All unfinished tasks fail with penstock::TaskCancelled. Later calls do nothing.
  void close();
  bool has_ended() const;

  // ---- tasks ----

  detail::PlanPtr make_plan(std::vector<detail::Stage> stages, TaskOptions options) override;
  detail::PlanPtr call_plan(const detail::TaskEntry& entry, const std::string& constants,
                            const TaskOptions& options) override;
  detail::PlanPtr brief_call_plan(const detail::TaskEntry& entry, const std::string& constants,
                                  const TaskOptions& options) override;
  detail::PlanPtr saved_call_plan(const detail::TaskEntry& entry, const std::string& constants,
                                  const TaskOptions& options, const detail::SavedAs& saved, bool is_brief) override;
  detail::PlanPtr call_plan(const detail::Stage& named, const TaskOptions& options) override;
  detail::CellPtr submit(const detail::PlanPtr& plan, detail::Encoded input, detail::Want want,
                         detail::WorkerNamePtr near = nullptr) override;
  detail::CellPtr submit_run(const detail::PlanPtr& plan, const detail::Run& inputs, detail::Want want) override;
  void remind(TimePoint at, Reminders::Reminder reminder) override;
  detail::CellPtr bring(detail::Encoded value) override;
  std::shared_ptr<void> expect_task() override;
  detail::CellPtr submit_again(const detail::FailedTask& task, TimePoint deadline) override;
  void cancel(const detail::CellPtr& cell) override;
  std::shared_ptr<proto_link::Poller> poller_of_session() const override;
  void make_optional(const detail::CellPtr& cell, bool is_invitation) override;
  unsigned threads() const override { return cluster_.is_cut_off ? 0 : cluster_.threads.load(); }
  std::size_t tasks_of(const std::vector<std::uint64_t>& nodes) const override;
  const std::shared_ptr<Loop>& loop() const override { return options_.loop; }

  bool verifies() const override { return verifier_ != nullptr; }

  // Lets later tasks run in processes that have made this call. Throws Error if that is not possible.
  // `extents` are those of its arguments.
  void set_up(SetUp call, const proto_globals::Extents& extents);
  // Returns null if this client has no processes that could repeat the call.
  std::shared_ptr<RepeatedCall> repeat_later(SetUp call, const proto_globals::Extents& extents,
                                             std::vector<std::string> processes);
  // Returns the key of the tenant of later tasks, or an empty text.
  std::string tenant_key() const;
  // Submits a trivial task that needs a worker with this program.
  detail::CellPtr invite_program();

  // There is no room while DriverOptions::max_tasks or max_bytes are in flight, or tasks of too many plans.
  bool has_room() const;
  void wait_for_room(TimePoint deadline = TimePoint::max());
  void wait_until_settled();
  std::vector<FunctionCounts> function_counts() const;

  void expect_effect(const detail::CellPtr& cell, bool is_callback) override { effects_.add(cell, is_callback); }
  Effects& effects() { return effects_; }
  bool is_cut_off() const override { return cluster_.is_cut_off; }

  void watch(const detail::Shared<detail::Graph>& graph) override { streams_.watch(graph); }

  // ---- values ----

  // Stores a value as the result of a task: a large one stays on a worker.
  detail::CellPtr store(detail::Payload bytes);
  // Returns a settled cell with a small value, which travels only once for all tasks that get it.
  detail::CellPtr constant(std::string bytes) const;
  // Gives a value to all workers that need it, until the handle is destroyed.
  std::shared_ptr<const void> broadcast(const std::string& name, detail::Payload bytes) override;
  // Reads a value that a worker stores.
  detail::CellPtr read(ValueId value);
  // Returns where a worker stores the value, or null if that is not known.
  LocationPtr location_of(const detail::KeptValue& value);
  Published& published() { return published_; }
  Fetcher& fetcher() { return fetcher_; }
  SavedResults& saved() { return saved_; }

  // ---- the cluster ----

  // Asks the scheduler, again after a reconnect. `publishes` is the name that the question publishes.
  void ask(const QuestionPtr& question, std::string publishes = {});
  // Passes an event to the core.
  void handle(Event event);

  unsigned workers() const { return cluster_.is_cut_off ? 0 : cluster_.workers.load(); }
  // Returns false if the time is over first.
  bool wait_for_workers(unsigned count, Interval timeout);
  const std::string& address() const { return options_.address; }
  bool offers_program() const { return options_.upload; }
  const proto_access::Credentials& credentials() const { return options_.credentials; }
  std::string dashboard() const;

 private:
  friend class Published;
  friend class SavedResults;
  using Session = ClientLink::Session;

  explicit Driver(DriverOptions options, Ready ready);

  // ---- for runs
  std::size_t longest_run(const PlanPtr& plan, detail::Want want) override;
  Submitted submit_whole(const PlanPtr& plan, detail::Payload batch, TaskId position) override;
  detail::CellPtr submit_one(const PlanPtr& plan, std::string input, detail::Want want, InRun before) override;
  void measured(const PlanPtr& plan, Duration run, std::size_t elements, std::size_t bytes) override;
  void cancel_part(const detail::CellPtr& cell) override { cancel(cell); }
  FailurePtr failure_of(std::string_view serialised) override { return wire::failure_of(serialised); }
  std::weak_ptr<RunPort> weak_port() override { return weak_from_this(); }

  // ---- for the link
  void up(const std::shared_ptr<Session>& session, const v1::Welcome& welcome) override;
  void resumed() override;
  void received(ClientLink::Inbox& inbox) override;
  void written() override { handle(Written{}); }
  std::string begin() override;
  void hello(ClientLink::Outgoing& message) override;
  std::shared_ptr<proto_link::Poller> poller() override {
    return options_.channel ? options_.channel->poller() : nullptr;
  }
  void beat() override;
  void down() override;
  void lost(const proto_link::Lost& lost) override;
  void over(const proto_link::Over& over) override;
  TimePoint tick(TimePoint now) override;

  // Calls use() with the lock, and then carries out the actions.
  void with_core(absl::FunctionRef<void(Core& core, TimePoint now, std::vector<Action>& out)> use);
  void carry_out(std::vector<Action>& actions, const std::shared_ptr<Session>& session);
  void add(ClientLink::Outgoing& message, Action& action);
  void settle(Settle&& action);
  std::string arguments_of(const Settle& end, const Failure& failure);
  void read(const ReadValue& action);
  void tell(const TellWait& action);
  void choose_store_plan();
  // A local cluster forwards all output of its workers anyway.
  bool wants_output() const { return options_.show_output && !options_.has_own_workers; }
  void give_up(const OptionalTasks& tasks);
  void wait_for_first_result(TimePoint deadline);
  void count_free_slots() PENSTOCK_REQUIRES(mutex_);

  detail::PlanPtr call_plan(const CallPlans::Call& call);
  std::shared_ptr<const RegisteredPlan> register_plan(std::vector<detail::Stage> stages, TaskOptions options,
                                                      PlanNeeds needs);
  // Returns the plan of a call, with the present values of the global variables.
  detail::PlanPtr find_call_plan(CallPlans::Call call, absl::FunctionRef<detail::Stage()> make_stage);
  void load_decoder() const;
  PlanNeeds needs_of(const std::vector<detail::Stage>& stages, const TaskOptions& options);
  void add_globals(SetUp& call, const proto_globals::Extents& extents);
  std::shared_ptr<const void> broadcast(const std::string& name, detail::Payload bytes, const detail::PlanPtr& store);
  // Returns null if neither a set_up() nor a change of a global variable has come since the plan was made, or if the plan
  // keeps those of its time.
  detail::PlanPtr plan_for_now(const detail::PlanPtr& plan);
  // Returns the cell for the outcome of a new task.
  detail::CellPtr new_cell(const detail::PlanPtr& plan, const detail::Encoded& input, bool is_run = false);
  void linger(std::shared_ptr<const RegisteredPlan> plan, bool was_idle);
  detail::PlanPtr lingering(const detail::PlanPtr& brief);
  // These pass a task to the core, even if its function is saved().
  detail::CellPtr run(const detail::PlanPtr& plan, detail::Encoded input, detail::Want want, detail::WorkerNamePtr near,
                      ResumptionPtr resumption);
  detail::CellPtr run_again(const Failed& failed, TimePoint deadline);
  Input input_of(detail::Encoded& input) const;
  void share(Input& input, std::shared_ptr<const proto_values::SharedBytes> bytes) const;
  detail::CellPtr submit(TaskSubmitted&& task, detail::CellPtr cell);  // makes the cell its receiver
  void number(const TaskSubmitted& task, TaskId id) const;             // tells its cells their id and position
  bool verifies(const detail::Plan& plan) const;
  bool owns(const detail::KeptValue& value) const { return absent(value).belongs_to(dropped_); }

  // ---- driver_dependencies.cpp
  detail::CellPtr submit_dependent(const detail::PlanPtr& plan, detail::Encoded input, detail::Want want,
                                   ResumptionPtr resumption);
  Dependency::Value value_of(const detail::CellPtr& cell) const;
  void provide_later(TaskId task, std::size_t index, const detail::CellPtr& cell);
  void provide_from_outside(const detail::CellPtr& cell, std::vector<detail::FuturePart> futures,
                            const std::vector<std::size_t>& outside);
  void verify_later(const detail::CellPtr& cell, const detail::PlanPtr& plan, const detail::Encoded& input);
  void share(ShareInput&& action);

  struct State {
    Core core;
    std::shared_ptr<Session> session = nullptr;
    std::string dashboard = {};
    bool lost = false;                                         // the last connection, and the log says so
    Ready ready = nullptr;                                     // until it was called
    std::map<std::string, std::string> failed_arguments = {};  // as in FunctionCounts, by the function's name
  };
  struct Cluster {
    std::atomic<unsigned> workers{0};
    std::atomic<unsigned> threads{0};
    std::atomic<bool> is_cut_off{false};  // the numbers count again if the session is resumed
    std::atomic<bool> shares{false};      // its workers can read memory of this process
  };

  static inline std::atomic<std::uint32_t> last_number{0};
  const std::uint32_t number_ = ++last_number;  // as in Cell::client
  const DriverOptions options_;
  const DroppedHandlesPtr dropped_;
  mutable detail::Mutex mutex_;
  State state_ PENSTOCK_GUARDED_BY(mutex_);
  Cluster cluster_;
  std::atomic<std::size_t> expected_tasks_{0};               // their arguments are not there yet
  std::atomic<std::size_t> free_slots_{options_.max_tasks};  // for tasks, as of the core's last event
  std::atomic<bool> has_result_{false};
  std::atomic<std::size_t> first_tasks_{0};  // the calls of wait_for_room() before the first result
  ChangeSignal changes_;
  Reminders reminders_;
  Effects effects_;
  OptionalTasks optional_blocks_;
  OptionalTasks invitations_;
  CallPlans call_plans_;
  std::atomic<bool> has_new_large_global_{false};
  proto_globals::Watches watches_{[this](const std::string& name, const std::string& bytes) {
    has_new_large_global_ = true;
    return broadcast(name, detail::encoded_payload(bytes), store_plan_);
  }};
  detail::PlanPtr store_plan_;  // as in StorePlanChosen
  std::atomic<std::uint32_t> last_plan_{0};
  Published published_{*this};
  StreamReports streams_;
  proto_profile::Recordings recordings_;
  Fetcher fetcher_;
  OwnBuild build_;
  Tenants tenants_{options_};
  SavedResults saved_{*this};
  const std::shared_ptr<Verifier> verifier_ = Verifier::from_environment(options_);  // mostly null
  std::unique_ptr<OwnProgram> program_;                                              // null unless it is offered
  WaitLog wait_log_;  // of the thread that reads messages
  ClientLink link_;   // destroyed first
};

}  // namespace penstock::client
