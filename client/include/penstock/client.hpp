// Client: a program's connection to a cluster.
//
// The client keeps every task until its result or error has arrived. If a worker, the scheduler or a connection is
// lost, the client resends the task. A task may therefore run more than once, but its result is delivered once.
//
// Client objects are handles that are cheap to copy. The connection closes when the last handle and the last stream
// that uses it are gone, and a local cluster stops then. Futures do not keep the connection open.
//
// Before that, and at exit(0), the client waits for the tasks that return nothing, with their inputs, and for plain callbacks
// of async_get() and async_gather(). If such a task fails and nothing has read its error, the client logs that error, and the
// program's exit status becomes 1. All other tasks are cancelled. The client does not wait while an exception unwinds.
//
// A task can use the cluster too: in a task, Client::current() is a client of the cluster that runs it.
//
//   double simulate(const Plan& plan) {
//     auto client = penstock::Client::current();
//     return total(client.gather(client.map(simulate_part, parts_of(plan))));
//   }
//
// While a task waits for other tasks, its worker runs another one, so that tasks cannot block each other.
// At most 1000 tasks of one worker can wait; one more fails with Error. If the worker dies, the tasks that its tasks
// submitted are dropped, and its tasks run again elsewhere. A task ends only after those of its tasks that return nothing,
// and fails with an unread error of theirs.
//
// Errors: connect() throws Error if no scheduler answers within ClientOptions::connect_timeout (5 s) or if the
// scheduler refuses the client. An empty handle throws Error. A failed task throws its TaskError from Future::get().
//
// Thread safety: all members are thread-safe. submit(), map(), scatter() and broadcast() block only while
// ClientOptions::max_tasks or max_bytes are in flight. Members that ask the scheduler block until it answers; each has
// a variant with the prefix async_ that does not. Asio's cancellation ends only the wait of such a variant, with
// operation_aborted: its request still takes effect, and tasks continue.
//
// Example:
//
//   auto client = penstock::Client::connect("10.0.0.5:8786");   // a running scheduler
//   auto secure = penstock::Client::connect("client.json");     // the same with TLS
//   auto local = penstock::Client::local();                     // starts a scheduler and workers
//   auto future = client.submit(increment, 41);
//   std::vector<int> all = client.gather(client.map(increment, std::vector{1, 2, 3}));
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <map>
#include <memory>
#include <optional>
#include <ranges>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "penstock/broadcast.hpp"
#include "penstock/detail/call_arguments.hpp"
#include "penstock/detail/task_port.hpp"
#include "penstock/detail/when_done.hpp"
#include "penstock/future.hpp"
#include "penstock/loop.hpp"
#include "penstock/named_task.hpp"
#include "penstock/saved.hpp"
#include "penstock/stream.hpp"
#include "penstock/task.hpp"

namespace penstock {

// How a client connects, and how much it may have in flight.
struct ClientOptions {
  // The name in the dashboard. Default: the program's name, the process id and six random letters.
  std::string name = {};
  // The share of this client when several clients compete for workers: a client with the weight 2 gets twice as much of
  // their time. 1 to 1000. Tasks that its tasks submit count too.
  Size weight = 1;
  // The cluster's token. Default: PENSTOCK_TOKEN from the environment, or else the token of another client of this
  // program at the same address. A local cluster without either makes a random token: see Client::token().
  std::string token = {};
  // How long connect() waits for the scheduler to answer.
  Interval connect_timeout = std::chrono::seconds{5};
  // submit() blocks while this many tasks are in flight.
  Size max_tasks = 1'000'000;
  // submit() blocks while this many bytes of arguments are in flight. The log warns if the futures that the program holds keep
  // more than this in memory, as results or as arguments for a recomputation.
  Size max_bytes = std::size_t{2} << 30;
  // Gives large arguments to workers on this machine through shared memory: they are copied once and can have any size.
  // Otherwise they travel in messages. Raises the soft limit on open files (ulimit -n) of this program.
  bool shared_memory = true;
  // Uploads this program and its own shared libraries if no worker has their build. Only workers that were started with
  // --accept-uploads run it. main() must begin with penstock::init(), and the workers' machines must have the system's
  // libraries that the program needs.
  bool upload = false;
  // The loop on which gather() delivers if the local stream has none. Default: a thread of the client. With
  // async_connect(): the executor of the completion token.
  LoopRef loop = {};
  // The path of an access file such as client.json, for TLS. It replaces the token, and has the scheduler's address. It
  // is read again at each reconnect. Default: PENSTOCK_ACCESS from the environment, unless `token` is set.
  std::string access = {};
  // Has no effect. Tasks always go only to workers with the same versions of this program's own shared libraries.
  bool exact_build = true;
  // The dashboard and `penstock peek` show the last elements and the frequent keys of each node, to all who may read them.
  bool show_elements = false;
  // The lines that this client's tasks print on any worker appear in this program's log, with the worker's name in front.
  // Beyond 256 KiB per second and worker, lines are dropped and counted. Client::local() always shows its workers' output.
  bool show_output = false;
  // The most tasks that run at the same time in one of this client's worker processes. Default: 1, so that functions
  // need not be thread-safe. With 0, all threads of a worker share one process, and so one copy of a large model. If it
  // is not set, a Worker that a program embeds and Workers::kThreads use all their threads.
  std::optional<Size> threads_per_process = {};
};

// How Client::local() starts its workers.
struct LocalOptions {
  enum class Workers {
    kProcesses,  // run this program again, so main() must begin with penstock::init()
    kThreads,    // run in this process and need no preparation, but a crash in a task ends the program
  };
  Workers mode = Workers::kProcesses;  // PENSTOCK_WORKERS=threads in the environment replaces it, for debuggers
  // 0 starts one for each CPU that this process may use. With `client.threads_per_process` = 0, and without `threads`,
  // `resources` and `memory_limit`, it starts one worker with a thread for each CPU.
  Size workers = 0;
  std::optional<Size> threads = {};  // of each worker; default: 1, but with `through` one for each CPU that it may use
  std::string resources = {};        // of each worker: "gpu=1, memory=4GiB"; the units of "gpu=[0,1]" are divided
  // Starts each worker with this shell command before its own, such as "srun -n1 -c8" or "ssh HOST". This program must
  // have the same path there, and `workers` must be set. The scheduler then accepts other machines, and the workers use TLS.
  // local() blocks until the first worker has connected, and throws Error if the command fails repeatedly.
  std::string through = {};
  bool dashboard = true;
  std::optional<std::uint16_t> dashboard_port = {};  // default: 8787 or the next free port; 0 takes any free port
  ClientOptions client = {};
  // Host names of the dashboard besides those of this machine, such as that of a reverse proxy. "*" allows all.
  std::vector<std::string> dashboard_allowed_hosts = {};
  // The memory of each worker process in bytes. One that exceeds it by 20 % is restarted, and tasks can request a part
  // of it as the resource "memory". 0 means unlimited. Workers in threads only offer that resource.
  Size memory_limit = 0;
};

// A worker as the scheduler knows it. The figures include the processes that it runs for clients.
struct WorkerInfo {
  std::string name;
  unsigned threads = 0;
  std::uint64_t memory = 0;                      // resident bytes, as last reported
  std::uint64_t memory_limit = 0;                // 0 means unlimited
  double cpu = 0;                                // cores in use
  std::uint64_t running = 0;                     // tasks on its threads, as last reported
  std::uint64_t queued = 0;                      // tasks that wait for a thread
  std::uint64_t done = 0;                        // tasks since it connected
  std::uint64_t failed = 0;                      // tasks since it connected
  bool leaving = false;                          // it takes no more tasks
  std::uint64_t waiting = 0;                     // tasks that wait for other tasks
  std::map<std::string, double> resources = {};  // amounts by name
  bool is_foreign = false;                       // it cannot run the functions of this program
  // The further processes that it can run for this client, as names for TaskOptions::worker. `name` means the first one.
  std::vector<std::string> processes = {};
};

namespace client {
class Driver;
class RepeatedCall;
}  // namespace client
namespace detail {
class ClientState;
class ResultStore;

// The arguments of set_up() travel once to each process anyway, so the value stands for a Broadcast.
template <class T>
auto without_broadcast(const Broadcast<T>*) -> std::type_identity<T>;
template <class T>
auto without_broadcast(const T*) -> std::type_identity<T>;
template <class T>
using WithoutBroadcast = typename decltype(without_broadcast(static_cast<const T*>(nullptr)))::type;
}  // namespace detail

class Client {
 public:
  using Workers = LocalOptions::Workers;

  // Makes an empty handle, to which a client can be assigned.
  Client() = default;

  // Connects to the scheduler at host:port. Throws Error if it does not answer in time or refuses the client.
  // Instead of the address you can name an access file that ends in .json. Without an address, it uses the variable
  // PENSTOCK_SCHEDULER, or else the address in the access file.
  static Client connect(const std::string& address = "", ClientOptions options = {});

  // Connects without blocking. Completes with void(std::exception_ptr, Client). In a co_await expression, pass the
  // options in a variable, because GCC 12 destroys a temporary there twice.
  template <class Token = asio::use_awaitable_t<>>
  static auto async_connect(const std::string& address, const ClientOptions& options, Token&& token = {});
  // Connects with the default options, for co_await.
  static asio::awaitable<Client> async_connect(const std::string& address);

  // Starts a scheduler in this process and workers, which stop with the client.
  static Client local(LocalOptions options = {});

  // Connects to the cluster that PENSTOCK_ACCESS, PENSTOCK_SCHEDULER or options.client.access names, and offers this program
  // for upload. If none of them is set, it calls local(options). It throws Error if the named cluster does not answer.
  static Client from_environment(LocalOptions options = {});

  // Returns the newest client that still exists, or in a task a client of its cluster. Throws Error if there is none.
  static Client current();

  // Runs function(args...) on a worker. For a parameter of type T, pass a T or a Future<T>; for a std::vector<T>, also
  // a std::vector<Future<T>>. The task then waits for these results, and fails if one of them fails. See task.hpp.
  template <class F = detail::OverloadedFunctionNeedsALambda, class... Args>
  auto submit(const F& function, const Args&... args) const  // clang checks a requires clause only after this type
      -> Future<detail::call_result_t<std::enable_if_t<!kIsRemoteTask<F>, F>, detail::ArgumentOf<Args>...>> {
    Call call;
    return submit_call(call, function, args...);
  }

  // Runs a task that the workers know by name. See named_task.hpp.
  template <class R, class... Args, class... Given>
  auto submit(const RemoteTask<R(Args...)>& task, const Given&... args) const
      -> Future<typename RemoteTask<R(Args...)>::Result> {
    constexpr bool kFits =
        sizeof...(Given) == sizeof...(Args) && (std::is_convertible_v<const detail::ArgumentOf<Given>&, Args> && ...);
    static_assert(kFits, "these arguments do not fit the types that remote<R(Args...)>() was given");
    detail::CallArguments arguments{std::string()};
    if constexpr (kFits) (arguments.add_as<Args>(args), ...);
    using Result = typename RemoteTask<R(Args...)>::Result;
    return Future<Result>::submitted(run(task.stage(detail::NamedForm::kCall), std::move(arguments)), port(), options_);
  }

  // Like submit(), but never blocks. Returns std::nullopt if ClientOptions::max_tasks or max_bytes are in flight.
  template <class F = detail::OverloadedFunctionNeedsALambda, class... Args>
  auto try_submit(const F& function, const Args&... args) const {
    Client hasty = *this;
    hasty.waits_for_room_ = false;  // another thread may take the room
    return has_room() ? std::optional(hasty.submit(function, args...)) : std::nullopt;
  }

  // Calls function(args...) in each present and future worker process before it runs a later task of this client, for
  // example to set global variables. Such a process serves no other client, and ends with this one. Earlier tasks do
  // not see the call. If the function throws or crashes, the tasks fail with an outage that gives the reason.
  template <class F = detail::OverloadedFunctionNeedsALambda, class... Args>
  void set_up(const F& function, const Args&... args) const {
    const detail::CallSpec call = detail::call_of<F, detail::ArgumentOf<detail::WithoutBroadcast<Args>>...>(function);
    detail::CallArguments arguments(call.input);
    (arguments.add(static_cast<const detail::WithoutBroadcast<Args>&>(args)), ...);
    add_set_up(call, std::move(arguments), extents_of(args...));
  }

  // Opens the file for the results of saved() functions, or creates it. Only one program can use it at a time. It needs
  // <penstock/persist.hpp>. Of the options, only `forget` applies, which deletes the results with these names once.
  template <class Door = detail::PersistDoor>
  void persist(const std::string& path, const PersistOptions& options = {}) const {
    constexpr bool kIncluded = requires { sizeof(Door); };
    static_assert(kIncluded, "persist() needs #include <penstock/persist.hpp>, and the library penstock::persist");
    if constexpr (kIncluded) save_results_in(&Door::open_results, path, options);
  }

  // Returns a handle to the same client whose tasks run with these options. See task_options.hpp.
  Client with(TaskOptions options) const;

  // Submits function(value, extra...) for each value of a range, and returns the futures in the same order.
  template <class F = detail::OverloadedFunctionNeedsALambda, std::ranges::input_range Range, class... Extra>
  auto map(const F& function, const Range& range, const Extra&... extra) const {
    using Element = detail::ArgumentOf<std::ranges::range_value_t<Range>>;
    std::vector<Future<detail::call_result_t<F, Element, detail::ArgumentOf<Extra>...>>> futures;
    if constexpr (std::ranges::sized_range<Range>) futures.reserve(std::ranges::size(range));
    const Burst burst(*this);
    Call call;
    for (const auto& value : range) futures.push_back(submit_call(call, function, value, extra...));
    return futures;
  }

  // Submits function(value, extra...) for each value of a list in braces.
  template <class F = detail::OverloadedFunctionNeedsALambda, class T, class... Extra>
  auto map(const F& function, std::initializer_list<T> elements, const Extra&... extra) const {
    return map(function, std::span(elements), extra...);
  }

  // Combines `initial` and function(value, extra...) for all values of a range on the workers. See transform_reduce.hpp.
  template <class Range, class T, class Combine, class F = detail::OverloadedFunctionNeedsALambda, class... Extra>
  T transform_reduce(Range&& range, T initial, const Combine& combine, const F& function, const Extra&... extra) const;

  // Waits for all futures and returns their values in order. Throws the first error in that order.
  template <class T>
  std::vector<T> gather(const std::vector<Future<T>>& futures) const {
    std::vector<T> values;
    values.reserve(futures.size());
    try {
      for (const auto& future : futures) values.push_back(future.get());
    } catch (const TaskError&) {  // The first error stands for those of the later tasks.
      for (const auto& future : futures) {
        if (future.port().lock()) future.cell_pointer()->note_unwanted();
      }
      throw;
    }
    return values;
  }
  // Waits for the futures of a list in braces and returns their values in order.
  template <class T>
  std::vector<T> gather(std::initializer_list<Future<T>> futures) const {
    return gather(std::vector<Future<T>>(futures));
  }

  // Gathers without blocking. Completes with void(std::exception_ptr, std::vector<T>). T must be default-constructible.
  template <class T, class Token = asio::use_awaitable_t<>>
  auto async_gather(std::vector<Future<T>> futures, Token&& token = {}) const {
    return penstock::async_gather(std::move(futures), std::forward<Token>(token));
  }

  // Stores a value on a worker, for use as an argument of many tasks. If all workers need it, use broadcast().
  template <class T>
  Future<T> scatter(const T& value) const {
    return {store(detail::encoded_payload(value)), port(), options_};
  }

  // Gives every worker a copy of a value, such as a model or a table. Workers that connect later get one too. See
  // broadcast.hpp.
  template <class T>
    requires(!std::is_polymorphic_v<T>)
  Broadcast<T> broadcast(T value) const {
    return broadcast_own(std::make_shared<const T>(std::move(value)));
  }
  // Does the same for a polymorphic value. Throws std::invalid_argument if that is only the base of an object.
  template <class Given, class T = std::remove_cvref_t<Given>>
    requires std::is_polymorphic_v<T>
  Broadcast<T> broadcast(Given&& value) const {
    static_assert(detail::explain_abstract<T>());
    detail::unsliced(value);
    return broadcast_own(std::make_shared<const T>(std::forward<Given>(value)));
  }
  // Does the same if the call names the polymorphic type.
  template <class T>
    requires std::is_polymorphic_v<T>
  Broadcast<T> broadcast(const std::type_identity_t<T>& value) const {
    return broadcast_own(std::make_shared<const T>(detail::unsliced(value)));
  }

  // Publishes a value under a name, so that other clients can get() it. The name is valid until withdraw() is called or
  // this client closes. Publishing it again replaces the value. Throws Error if another client has published the name.
  template <class T>
  void publish(const std::string& name, const T& value) const {
    publish(name, future_of(value));
  }
  // Publishes the result of a task. Returns before the task has finished; get() waits for the result.
  template <class T>
  void publish(const std::string& name, const Future<T>& future) const {
    wait_until_published(name, signature_of<T>(), future.cell_pointer());
  }
  // Publishes a value or a Future without blocking. Completes with void(std::exception_ptr).
  template <class T, class Token = asio::use_awaitable_t<>>
  auto async_publish(const std::string& name, const T& value, Token&& token = {}) const {
    const auto start = [client = *this, name](const auto& future) {
      using Value = typename std::remove_cvref_t<decltype(future)>::Value;
      return [client, name, cell = future.cell_pointer()](Done done) {
        client.start_publishing(name, signature_of<Value>(), cell, std::move(done));
      };
    };
    if constexpr (detail::kIsFuture<T>) {
      return detail::when_done(start(value), std::forward<Token>(token));
    } else {
      return detail::when_done(start(future_of(value)), std::forward<Token>(token));
    }
  }
  // Stops publishing a name. Does nothing if this client has not published it.
  void withdraw(const std::string& name) const;

  // Returns the value that a client has published under this name, and waits until there is one. Throws TimeoutError
  // after `timeout`, and Error if the value has another type or its task has failed.
  template <class T>
  T get(const std::string& name, Interval timeout = std::chrono::seconds(10)) const {
    return decoded<T>(name, wait_for_published(name, signature_of<T>(), timeout));
  }
  // Gets a published value without blocking. Completes with void(std::exception_ptr, T). T must be
  // default-constructible.
  template <class T, class Token = asio::use_awaitable_t<>>
  auto async_get(const std::string& name, Interval timeout = std::chrono::seconds(10), Token&& token = {}) const;

  // Returns the names that all clients have published.
  std::vector<std::string> published() const;
  // Returns the published names without blocking. Completes with void(std::exception_ptr, std::vector<std::string>).
  template <class Token = asio::use_awaitable_t<>>
  auto async_published(Token&& token = {}) const {
    return detail::when_done<std::vector<std::string>>(
        [client = *this](Names names) { client.start_asking_for_names(std::move(names)); }, std::forward<Token>(token));
  }

  // Cancels the tasks of these futures. See Future<T>::cancel().
  template <class T>
  void cancel(const std::vector<Future<T>>& futures) const {
    for (const auto& future : futures) future.cancel();
  }

  // Runs function(args...) once in each process that the workers can run for this client, and returns the futures by
  // name. If a process ends before that, its future fails with WorkerLost. If the function returns nothing, a process
  // that starts later repeats the call before its first task. run_on_all() then waits for futures among the arguments.
  template <class F = detail::OverloadedFunctionNeedsALambda, class... Args>
  auto run_on_all(const F& function, const Args&... args) const {
    const std::vector<WorkerInfo> workers = workers_for_all();
    if constexpr (std::is_same_v<detail::call_result_t<F, detail::ArgumentOf<Args>...>, std::monostate>) {
      const detail::CallSpec call = detail::call_of<F, detail::ArgumentOf<Args>...>(function);
      detail::CallArguments arguments(call.input);
      (arguments.add(args), ...);
      const auto repeated = repeat_later(workers, call, std::move(arguments), extents_of(args...));
      auto futures = run_on(workers, function, args...);
      for (const auto& [name, future] : futures) note_task_of(repeated, future.cell_pointer());
      return futures;
    } else {
      return run_on(workers, function, args...);
    }
  }
  // Runs function(args...) once in each process of these workers, except leaving and foreign ones. Later processes do
  // not repeat it. Does not ask the scheduler, so it suits coroutines: run_on(co_await async_list_workers(), function).
  template <class F = detail::OverloadedFunctionNeedsALambda, class... Args>
  auto run_on(const std::vector<WorkerInfo>& workers, const F& function, const Args&... args) const {
    std::map<std::string, Future<detail::call_result_t<F, detail::ArgumentOf<Args>...>>> futures;
    TaskOptions options = this->options();
    for (const std::string& name : usable_workers(workers)) {
      options.worker = name;
      futures.emplace(name, with(options).submit(function, args...));
    }
    return futures;
  }

  // Returns the connected workers in the order in which they connected. Throws Error if the client is closed meanwhile.
  std::vector<WorkerInfo> list_workers() const;
  // Lists the workers without blocking. Completes with void(std::exception_ptr, std::vector<WorkerInfo>).
  template <class Token = asio::use_awaitable_t<>>
  auto async_list_workers(Token&& token = {}) const {
    return ask(std::nullopt, std::forward<Token>(token));
  }

  // Tells workers, by name, to finish their running tasks and exit, as SIGTERM does. Queued tasks run elsewhere, and
  // large results on these workers are computed again if they are needed. Returns the workers that were found, before
  // they exit. With TLS, only an admin may call it.
  std::vector<WorkerInfo> retire_workers(const std::vector<std::string>& names) const;
  // Retires workers without blocking. Completes with void(std::exception_ptr, std::vector<WorkerInfo>).
  template <class Token = asio::use_awaitable_t<>>
  auto async_retire_workers(std::vector<std::string> names, Token&& token = {}) const {
    return ask(std::move(names), std::forward<Token>(token));
  }

  // Returns the number of workers that can run tasks of this program, as the scheduler last reported. Does not block.
  unsigned workers() const;
  // Returns the number of threads of these workers. Does not block.
  unsigned threads() const;
  // Waits until workers() is at least this number. Throws TimeoutError after `timeout`.
  void wait_for_workers(Size count, Interval timeout = std::chrono::seconds(30)) const;
  // Waits for workers in a separate thread. Completes with void(std::exception_ptr).
  template <class Token = asio::use_awaitable_t<>>
  auto async_wait_for_workers(Size count, Interval timeout = std::chrono::seconds(30), Token&& token = {}) const {
    const auto work = [count, timeout](const Client& client) { client.wait_for_workers(count, timeout); };
    return detail::when_done([client = *this, work](Done done) { client.start_apart(work, std::move(done)); },
                             std::forward<Token>(token));
  }

  // Returns the scheduler's address, host:port, to which other clients can connect.
  std::string address() const;
  // Returns the cluster's token; it is empty if the cluster has none. Give it to other programs in the environment
  // variable PENSTOCK_TOKEN, not on a command line, which other users can read.
  std::string token() const;
  // Returns the address of the dashboard; it is empty if there is none.
  std::string dashboard() const;

  // Waits until all tasks have a result or an error, and meanwhile shows a bar for each function of the futures on
  // standard error. Without a terminal, the figures go to the log. It does not throw the errors of tasks.
  void show_progress() const;

  // Waits until all tasks have a result or an error, then closes the connection. Tasks that are submitted later fail
  // with TaskRefused. Call drain() first on streams that use this client. Throws the first unread error of the tasks
  // that return nothing.
  void close() const;
  // Closes the connection in a separate thread. Completes with void(std::exception_ptr) when close() would return.
  template <class Token = asio::use_awaitable_t<>>
  auto async_close(Token&& token = {}) const {
    const auto work = [](const Client& client) { client.close(); };
    return detail::when_done([client = *this, work](Done done) { client.start_apart(work, std::move(done)); },
                             std::forward<Token>(token));
  }

  // Returns whether a client was assigned to this handle.
  explicit operator bool() const { return state_ != nullptr; }

  // ---- for streams ----
  detail::PortPtr port() const;
  const TaskOptions& options() const { return detail::options_of(options_); }
  bool has_ended() const;  // it was closed, or the scheduler refused it
  explicit Client(std::shared_ptr<detail::ClientState> state) : state_(std::move(state)) {}

 private:
  template <class T>
  Broadcast<T> broadcast_own(std::shared_ptr<const T> own) const {
    std::string name = new_name();
    auto uses = share(name, detail::encoded_payload(*own));
    return {std::move(name), std::move(own), std::move(uses)};
  }

  // While it exists, tasks may wait for up to 2 ms, so that many of them share a message.
  class Burst {
   public:
    explicit Burst(const Client& client);
    ~Burst();
    Burst(const Burst&) = delete;
    Burst& operator=(const Burst&) = delete;

   private:
    client::Driver& driver_;
  };

  using Connected = detail::Done<Client>;
  static void start_connect(const std::string& address, ClientOptions options, Connected connected);
  // Lists the workers, or retires those with the given names.
  using Listed = detail::Done<std::vector<WorkerInfo>>;
  void start_asking(std::optional<std::vector<std::string>> retired, Listed listed) const;
  template <class Token>
  auto ask(std::optional<std::vector<std::string>> retired, Token&& token) const {
    return detail::when_done<std::vector<WorkerInfo>>(
        [client = *this, names = std::move(retired)](Listed listed) { client.start_asking(names, std::move(listed)); },
        std::forward<Token>(token));
  }
  using Names = detail::Done<std::vector<std::string>>;
  void start_asking_for_names(Names names) const;
  client::Driver& driver() const;
  // The address and the size of each argument tell which global variables a set-up sends.
  using Extents = std::vector<std::pair<std::uintptr_t, std::size_t>>;
  template <class... Args>
  static Extents extents_of(const Args&... args) {
    return {std::pair(reinterpret_cast<std::uintptr_t>(std::addressof(args)),
                      sizeof(std::conditional_t<std::is_function_v<Args>, char, Args>))...};
  }
  void add_set_up(const detail::CallSpec& call, detail::CallArguments arguments, const Extents& extents) const;
  using OpenResults = std::shared_ptr<detail::ResultStore> (*)(const std::string&, const PersistOptions&);
  void save_results_in(OpenResults open, const std::string& path, const PersistOptions& options) const;
  std::vector<WorkerInfo> workers_for_all() const;
  // Returns null if no later process can repeat the call.
  std::shared_ptr<client::RepeatedCall> repeat_later(const std::vector<WorkerInfo>& workers,
                                                     const detail::CallSpec& call, detail::CallArguments arguments,
                                                     const Extents& extents) const;
  static void note_task_of(const std::shared_ptr<client::RepeatedCall>& call, detail::CellPtr task);
  static std::vector<std::string> usable_workers(const std::vector<WorkerInfo>& workers);
  using Got = detail::Done<std::string>;  // the encoded value
  using Done = detail::Done<>;
  template <class T>
  Future<T> future_of(const T& value) const;
  template <class T>
  static T decoded(const std::string& name, const std::string& bytes);
  // Calls work() in a separate thread.
  void start_apart(std::function<void(const Client&)> work, Done done) const;
  void start_publishing(const std::string& name, std::string signature, detail::CellPtr value, Done done) const;
  void wait_until_published(const std::string& name, std::string signature, detail::CellPtr value) const;
  void start_getting(const std::string& name, const std::string& signature, Interval timeout, Got got) const;
  std::string wait_for_published(const std::string& name, const std::string& signature, Interval timeout) const;
  detail::CellPtr cell_of(detail::Payload bytes) const;
  detail::CellPtr store(detail::Payload bytes) const;
  std::shared_ptr<const void> share(const std::string& name, detail::Payload bytes) const;
  static std::string new_name();  // unique
  // The encoded function and its plan. The first task sets them, and the other tasks of a map() use them again.
  struct Call {
    detail::CallSpec spec;
    detail::PlanPtr plan;
  };
  template <class F, class... Args>
  auto submit_call(Call& call, const F& function, const Args&... args) const
      -> Future<detail::call_result_t<F, detail::ArgumentOf<Args>...>> {
    if (!call.plan) call.spec = detail::call_of<F, detail::ArgumentOf<Args>...>(function);
    detail::CallArguments arguments(call.spec.input);
    (arguments.add(args), ...);
    using Result = detail::call_result_t<F, detail::ArgumentOf<Args>...>;
    return Future<Result>::submitted(run(call, std::move(arguments)), port(), options_);
  }
  bool has_room() const;
  TimePoint begin_task() const;  // waits for room, and returns the deadline
  detail::CellPtr run(Call& call, detail::CallArguments arguments) const;
  detail::CellPtr run(const detail::Stage& named, detail::CallArguments arguments) const;

  std::shared_ptr<detail::ClientState> state_;
  detail::TaskOptionsPtr options_;
  bool waits_for_room_ = true;
};

// A small value stays in the client; a large one goes to a worker.
template <class T>
Future<T> Client::future_of(const T& value) const {
  return {cell_of(detail::encoded_payload(value)), port(), options_};
}

template <class T>
T Client::decoded(const std::string& name, const std::string& bytes) {
  T value = detail::blank<T>();
  if (const std::string error = detail::decode_error(bytes, value); !error.empty()) {
    throw Error("cannot decode the value published as '" + name + "': " + error);
  }
  return value;
}

template <class T, class Token>
auto Client::async_get(const std::string& name, Interval timeout, Token&& token) const {
  return detail::start_wait<T>(
      [client = *this, name, timeout](const detail::PendingPtr<T>& wait) {
        client.start_getting(name, signature_of<T>(), timeout,
                             [wait, name](std::exception_ptr error, std::string bytes) {
                               wait->complete([name, error = std::move(error), bytes = std::move(bytes)] {
                                 if (error) std::rethrow_exception(error);
                                 return std::tuple<T>(decoded<T>(name, bytes));
                               });
                             });
      },
      std::forward<Token>(token));
}

template <class Token>
auto Client::async_connect(const std::string& address, const ClientOptions& options, Token&& token) {
  return asio::async_initiate<Token, void(std::exception_ptr, Client)>(
      [](auto handler, const std::string& where, ClientOptions with) {
        const asio::any_io_executor executor = asio::get_associated_executor(handler);
        if (!with.loop) with.loop = LoopRef(executor);
        detail::when_done<Client>(
            [&](detail::Done<Client> done) { start_connect(where, std::move(with), std::move(done)); },
            std::move(handler));
      },
      token, address, options);
}

}  // namespace penstock

#include "penstock/transform_reduce.hpp"
