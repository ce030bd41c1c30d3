// Measures a request server. Requests come at a fixed rate, and their latency counts from their planned time. 99 of 100
// compute for 100 us, and one waits for 200 ms.
//
//   requests_bench [SECONDS]     for each row; default: 10
#include <absl/synchronization/mutex.h>
#include <fmt/format.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <asio/bind_executor.hpp>
#include <asio/post.hpp>
#include <asio/thread_pool.hpp>
#include <chrono>
#include <csignal>
#include <functional>
#include <iostream>
#include <latch>
#include <penstock/penstock.hpp>
#include <thread>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;
using std::chrono::microseconds;
using std::chrono::milliseconds;

constexpr int kWorkers = 8;  // at this rate, two of them have a slow request
constexpr int kRate = 1000;
constexpr int kOverloadedWorkers = 2;
constexpr int kRounds = 5;  // the systems take turns, so that a disturbance hits all of them
constexpr int kQuickUs = 100;
constexpr int kSlowUs = 200'000;

int work_for(int us) {
  const auto end = Clock::now() + microseconds(us);
  if (us > kQuickUs) std::this_thread::sleep_until(end);
  while (Clock::now() < end) {
  }
  return us;
}

using Workload = int (*)(std::size_t request);  // returns its microseconds
int mixed(std::size_t request) { return request % 100 == 50 ? kSlowUs : kQuickUs; }
int uniform(std::size_t /*request*/) { return 5000; }

using Answered = std::function<void(bool has_result)>;
using Send = std::function<void(int us, Answered)>;

// The latency of each request. That of a failed one is the maximum.
std::vector<Clock::duration> offer(const Send& send, Workload workload, double rate, double seconds) {
  std::vector<Clock::duration> latencies(static_cast<std::size_t>(rate * seconds));
  const auto open = std::make_shared<std::latch>(std::ssize(latencies));
  const auto period = std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(1 / rate));
  auto planned = Clock::now();
  for (std::size_t i = 0; i < latencies.size(); ++i, planned += period) {
    std::this_thread::sleep_until(planned);
    send(workload(i), [&latency = latencies[i], open, planned](bool has_result) {
      latency = has_result ? Clock::now() - planned : Clock::duration::max();
      open->count_down();
    });
  }
  open->wait();
  return latencies;
}

// ---- gRPC: unary calls to one other process, whose threads share a port ----

void await_call(grpc::CompletionQueue& queue) {
  void* tag = nullptr;
  bool ok = false;
  if (!queue.Next(&tag, &ok) || !ok) _exit(1);
}

[[noreturn]] void serve_calls(grpc::AsyncGenericService& service, grpc::ServerCompletionQueue& queue) {
  for (;;) {
    grpc::GenericServerContext context;
    grpc::GenericServerAsyncReaderWriter call(&context);
    grpc::ByteBuffer message;
    service.RequestCall(&context, &call, &queue, &queue, &call);
    await_call(queue);
    call.Read(&message, &call);
    await_call(queue);
    work_for(std::stoi(context.method().substr(1)));
    call.WriteAndFinish(message, {}, grpc::Status::OK, &call);
    await_call(queue);
  }
}

// Returns the port. Call it before any thread exists.
int fork_service() {
  std::array<int, 2> ends{};
  int port = 0;
  if (pipe(ends.data()) != 0) throw penstock::Error("cannot make a pipe");
  if (fork() != 0) {
    close(ends[1]);
    if (read(ends[0], &port, sizeof port) <= 0) throw penstock::Error("the gRPC service has not started");
    return port;
  }
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  grpc::AsyncGenericService service;
  grpc::ServerBuilder builder;
  builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port)
      .RegisterAsyncGenericService(&service);
  std::array<std::unique_ptr<grpc::ServerCompletionQueue>, kWorkers> queues;
  for (auto& queue : queues) queue = builder.AddCompletionQueue();
  const auto server = builder.BuildAndStart();
  for (auto& queue : queues) std::thread(serve_calls, std::ref(service), std::ref(*queue)).detach();
  if (write(ends[1], &port, sizeof port) > 0) server->Wait();
  _exit(1);
}

class GrpcCaller {
 public:
  explicit GrpcCaller(int port) : stub_(channel_to(port)) {}
  ~GrpcCaller() { queue_.Shutdown(); }
  GrpcCaller(const GrpcCaller&) = delete;
  GrpcCaller& operator=(const GrpcCaller&) = delete;

  void operator()(int us, Answered answered) {
    Call* const call = std::make_unique<Call>().release();  // receive() deletes it
    call->answered = std::move(answered);
    const grpc::Slice bytes(&us, sizeof us);
    call->reader = stub_.PrepareUnaryCall(&call->context, "/" + std::to_string(us), {&bytes, 1}, &queue_);
    call->reader->StartCall();
    call->reader->Finish(&call->answer, &call->status, call);
  }

 private:
  struct Call {
    grpc::ClientContext context;
    std::unique_ptr<grpc::GenericClientAsyncResponseReader> reader;
    grpc::ByteBuffer answer;
    grpc::Status status;
    Answered answered;
  };

  static std::shared_ptr<grpc::Channel> channel_to(int port) {
    grpc::ChannelArguments arguments;
    arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
    return grpc::CreateCustomChannel(fmt::format("127.0.0.1:{}", port), grpc::InsecureChannelCredentials(), arguments);
  }

  void receive() {
    bool ok = false;
    for (void* tag = nullptr; queue_.Next(&tag, &ok);) {
      const std::unique_ptr<Call> call(static_cast<Call*>(tag));
      call->answered(call->status.ok());
    }
  }

  grpc::GenericStub stub_;
  grpc::CompletionQueue queue_;
  std::jthread receiver_{[this] { receive(); }};
};

// ---- Penstock: worker processes with one thread each ----

Send to_cluster(int workers, const penstock::TaskOptions& options, asio::thread_pool& answers) {
  const auto client = penstock::Client::local({.workers = workers, .dashboard = false}).with(options);
  client.wait_for_workers(workers);
  return [client, &answers](int us, Answered answered) {
    client.submit(work_for, us)
        .async_get(asio::bind_executor(
            answers, [answered = std::move(answered)](const std::exception_ptr& error, int) { answered(!error); }));
  };
}

void compare_latencies(int port, double seconds) {
  struct System {
    const char* name;
    Send send;
    std::vector<Clock::duration> quick = {};

    double percentile_us(std::size_t percent) const {
      return std::chrono::duration<double, std::micro>(quick.at(quick.size() * percent / 100)).count();
    }
  };
  asio::thread_pool pool(kWorkers);
  asio::thread_pool answers(1);
  GrpcCaller caller(port);
  const Send to_pool = [&](int us, Answered answered) {
    asio::post(pool, [us, answered = std::move(answered)] { answered(work_for(us) == us); });
  };
  std::array systems{System{"`asio::thread_pool`", to_pool}, System{"gRPC service", std::ref(caller)},
                     System{"Penstock", to_cluster(kWorkers, {}, answers)}};
  for (const System& system : systems) offer(system.send, mixed, kRate, 0.3);
  for (int round = 0; round < kRounds; ++round) {
    for (System& system : systems) {
      const auto latencies = offer(system.send, mixed, kRate, seconds / kRounds);
      for (std::size_t i = 0; i < latencies.size(); ++i) {
        if (mixed(i) == kQuickUs) system.quick.push_back(latencies[i]);
      }
    }
  }
  for (System& system : systems) std::ranges::sort(system.quick);
  fmt::print("| quick requests | median, µs | 99th percentile, µs | against gRPC |\n|---|---:|---:|---:|\n");
  for (const System& system : systems) {
    fmt::print("| {} | {:.0f} | {:.0f} | {:.2f} |\n", system.name, system.percentile_us(50), system.percentile_us(99),
               system.percentile_us(99) / systems[1].percentile_us(99));
  }
}

// The capacity is that of workers without any overhead. The share of their time shows whether only cheap requests succeed.
void overload(const char* name, Workload workload, milliseconds deadline, double seconds) {
  double mean_seconds = 0;
  for (std::size_t i = 0; i < 100; ++i) mean_seconds += workload(i) / 1e8;
  const double capacity = kOverloadedWorkers / mean_seconds;
  asio::thread_pool answers(1);
  const Send send = to_cluster(kOverloadedWorkers, {.deadline = deadline}, answers);
  const auto begin = Clock::now();
  const auto latencies = offer(send, workload, 2 * capacity, seconds);
  const double elapsed = std::chrono::duration<double>(Clock::now() - begin).count();
  double in_time = 0;
  double useful_seconds = 0;
  for (std::size_t i = 0; i < latencies.size(); ++i) {
    if (latencies[i] > deadline) continue;
    ++in_time;
    useful_seconds += workload(i) / 1e6;
  }
  fmt::print("| {} | {} ms | {:.2f} | {:.2f} |\n", name, deadline.count(), in_time / elapsed / capacity,
             useful_seconds / elapsed / kOverloadedWorkers);
}

}  // namespace

int main(int argc, char** argv) try {
  penstock::init();
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);  // as in Penstock's processes
  const double seconds = argc > 1 ? std::stod(argv[1]) : 10;
  if (seconds < 1) throw penstock::Error("usage: requests_bench [SECONDS], with at least 1 second");
  compare_latencies(fork_service(), seconds);
  fmt::print(
      "\n| at twice the capacity | deadline | answers in time, of the capacity | their work, of the workers' time "
      "|\n|---|---:|---:|---:|\n");
  overload("the same requests", mixed, milliseconds(500), seconds);
  overload("all wait for 5 ms", uniform, milliseconds(100), seconds);
  overload("all wait for 5 ms", uniform, milliseconds(20), seconds);
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
