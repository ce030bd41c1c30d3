// A bare gRPC relay with the hops of Client::local(). It shows how much of Penstock's round trip is due to gRPC.
//
// The main thread writes an element to an in-process channel. The relay, on its own thread, forwards it over TCP on
// loopback to two worker processes in turns. The result returns the same way. Only one element is in flight.
#include <absl/synchronization/mutex.h>
#include <grpc/grpc.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <signal.h>
#include <sys/wait.h>

#include <array>
#include <cstring>

#include "bench.hpp"

namespace {

using bench::Word;
using Element = std::array<Word, 2>;

// No thread needs to know which operation has completed, so all operations have the same tag.
char any_operation;
void* const kTag = &any_operation;

void wait_for(grpc::CompletionQueue& queue, int operations) {
  void* tag = nullptr;
  for (bool ok = false; operations > 0; --operations)
    if (!queue.Next(&tag, &ok) || !ok) bench::fail("a gRPC call has ended early");
}

grpc::ByteBuffer encode(const Element& element) {
  const grpc::Slice slice(element.data(), sizeof element);
  return {&slice, 1};
}

Element decode(const grpc::ByteBuffer& buffer) {
  Element element;
  grpc::Slice slice;
  if (!buffer.TrySingleSlice(&slice).ok() && !buffer.DumpToSingleSlice(&slice).ok()) bench::fail("empty message");
  if (slice.size() != sizeof element) bench::fail("wrong size");
  std::memcpy(element.data(), slice.begin(), sizeof element);
  return element;
}

grpc::ChannelArguments lean_arguments() {
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_MINIMAL_STACK, 1);
  arguments.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  return arguments;
}

[[noreturn]] void worker(const char* address) {
  grpc::CompletionQueue queue;
  grpc::GenericStub stub(grpc::CreateCustomChannel(address, grpc::InsecureChannelCredentials(), lean_arguments()));
  grpc::ClientContext context;
  const auto call = stub.PrepareCall(&context, "/worker", &queue);
  call->StartCall(kTag);
  wait_for(queue, 1);
  grpc::ByteBuffer task;
  call->Read(&task, kTag);
  wait_for(queue, 1);
  for (;;) {
    Element element = decode(task);
    bench::process(element.data(), element.size());
    call->Write(encode(element), kTag);
    call->Read(&task, kTag);
    wait_for(queue, 2);
  }
}

// The relay's end of a call.
struct Peer {
  void accept(grpc::AsyncGenericService& service, grpc::ServerCompletionQueue& queue) {
    service.RequestCall(&context, &stream, &queue, &queue, kTag);
    wait_for(queue, 1);
  }
  grpc::GenericServerContext context;
  grpc::GenericServerAsyncReaderWriter stream{&context};
};

[[noreturn]] void relay(grpc::CompletionQueue& queue, Peer& client, std::array<Peer, bench::kWorkers>& workers) {
  grpc::ByteBuffer task, result;
  client.stream.Read(&task, kTag);
  wait_for(queue, 1);
  for (std::size_t turn = 0;; ++turn) {
    auto& to = workers[turn % workers.size()].stream;
    to.Write(task, kTag);
    to.Read(&result, kTag);
    wait_for(queue, 2);
    client.stream.Read(&task, kTag);
    client.stream.Write(result, kTag);
    wait_for(queue, 2);
  }
}

// The main thread has no socket. With a queue that polls, it would read the relay's sockets, which adds a hand-off.
grpc_completion_queue* queue_without_polling() {
  grpc_completion_queue_attributes attributes{};
  attributes.version = GRPC_CQ_CURRENT_VERSION;
  attributes.cq_completion_type = GRPC_CQ_NEXT;
  attributes.cq_polling_type = GRPC_CQ_NON_POLLING;
  return grpc_completion_queue_create(grpc_completion_queue_factory_lookup(&attributes), &attributes, nullptr);
}

}  // namespace

int main(int argc, char** argv) {
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);  // Debian's build turns the detector on
  if (argc == 3 && std::strcmp(argv[1], "worker") == 0) worker(argv[2]);

  int port = 0;
  grpc::AsyncGenericService service;
  grpc::ServerBuilder builder;
  builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
  builder.AddChannelArgument(GRPC_ARG_MINIMAL_STACK, 1);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_BDP_PROBE, 0);
  builder.RegisterAsyncGenericService(&service);
  const auto relay_queue = builder.AddCompletionQueue();
  const auto server = builder.BuildAndStart();
  if (!server) bench::fail("cannot bind");

  const std::string address = "127.0.0.1:" + std::to_string(port);
  std::array<Peer, bench::kWorkers> workers;
  std::vector<pid_t> pids;
  for (Peer& peer : workers) {
    const pid_t pid = fork();
    if (pid < 0) bench::fail("cannot start a worker");
    if (pid == 0) {
      prctl(PR_SET_PDEATHSIG, SIGKILL);
      execl(argv[0], argv[0], "worker", address.c_str(), nullptr);
      std::_Exit(1);
    }
    pids.push_back(pid);
    peer.accept(service, *relay_queue);
  }

  grpc::CompletionQueue queue(queue_without_polling());
  grpc::GenericStub stub(server->InProcessChannel(lean_arguments()));
  grpc::ClientContext context;
  const auto call = stub.PrepareCall(&context, "/client", &queue);
  call->StartCall(kTag);
  wait_for(queue, 1);
  Peer client;
  client.accept(service, *relay_queue);
  std::thread([&] { relay(*relay_queue, client, workers); }).detach();

  bench::run_cases(argc, argv, [&](bench::Run& run) {
    if (!run.single || run.words != 2) bench::fail("the relay measures only round trips of 16 bytes: pass single=1");
    Element element;
    grpc::ByteBuffer result;
    while (run.more()) {
      run.make(element.data());
      call->Read(&result, kTag);
      call->Write(encode(element), kTag);
      wait_for(queue, 2);
      run.check(decode(result).data());
    }
  });
  for (pid_t pid : pids) kill(pid, SIGTERM), waitpid(pid, nullptr, 0);
  std::_Exit(0);
}
