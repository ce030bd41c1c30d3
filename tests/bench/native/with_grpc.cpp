// A bare gRPC relay with the hops of Client::local(). It shows what gRPC itself costs.
//
// The main thread writes an element to an in-process channel. The relay, on its own thread, forwards it over TCP on
// loopback to two worker processes in turns. The result returns the same way.
#include <absl/synchronization/mutex.h>
#include <grpc/grpc.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <signal.h>

#include <array>
#include <cstring>
#include <span>
#include <utility>

#include "bench.hpp"

namespace {

using bench::Word;

// The tag of operations that are awaited together.
char any_operation;
void* const kTag = &any_operation;

void* next_tag(grpc::CompletionQueue& queue) {
  void* tag = nullptr;
  bool ok = false;
  if (!queue.Next(&tag, &ok) || !ok) bench::fail("a gRPC call has ended early");
  return tag;
}

void wait_for(grpc::CompletionQueue& queue, int operations) {
  for (; operations > 0; --operations) next_tag(queue);
}

// Copies the message only if it has arrived in pieces.
grpc::Slice whole(const grpc::ByteBuffer& buffer) {
  grpc::Slice slice;
  if (!buffer.TrySingleSlice(&slice).ok() && !buffer.DumpToSingleSlice(&slice).ok()) bench::fail("empty message");
  return slice;
}

// gRPC does not align received data. x86-64 and AArch64 accept that.
Word* words_of(const grpc::Slice& slice) { return reinterpret_cast<Word*>(const_cast<std::uint8_t*>(slice.begin())); }

// The windows and frames are large enough for all elements in flight.
constexpr std::pair<const char*, int> kLean[] = {
    {GRPC_ARG_MINIMAL_STACK, 1},
    {GRPC_ARG_HTTP2_BDP_PROBE, 0},
    {GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, 32 << 20},
    {GRPC_ARG_HTTP2_MAX_FRAME_SIZE, 8 << 20},
    {GRPC_ARG_MAX_RECEIVE_MESSAGE_LENGTH, 8 << 20},
};

grpc::ChannelArguments lean_arguments() {
  grpc::ChannelArguments arguments;
  for (const auto& [name, value] : kLean) arguments.SetInt(name, value);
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
    const grpc::Slice element = whole(task);
    bench::process(words_of(element), element.size() / sizeof(Word));
    call->Write({&element, 1}, kTag);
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

// Forwards messages in one direction. Its peers take turns, which keeps the order.
class Pump {
 public:
  Pump(std::span<Peer> from, std::span<Peer> to) : from_(from), to_(to) { from_[0].stream.Read(&message_, &has_read_); }

  void completed(const void* tag) {
    has_read_ = has_read_ || tag == &has_read_;
    may_write_ = may_write_ || tag == &may_write_;
    if (!has_read_ || !may_write_) return;
    has_read_ = may_write_ = false;
    to_[turn_++ % to_.size()].stream.Write(message_, &may_write_);
    from_[turn_ % from_.size()].stream.Read(&message_, &has_read_);
  }

 private:
  const std::span<Peer> from_, to_;
  grpc::ByteBuffer message_;
  std::size_t turn_ = 0;
  bool has_read_ = false, may_write_ = true;  // their addresses are the tags
};

[[noreturn]] void relay(grpc::CompletionQueue& queue, std::span<Peer> client, std::span<Peer> workers) {
  Pump tasks(client, workers), results(workers, client);
  for (;;) {
    const void* const tag = next_tag(queue);
    tasks.completed(tag);
    results.completed(tag);
  }
}

void stream(bench::Run& run, grpc::GenericClientAsyncReaderWriter& call, grpc::CompletionQueue& queue) {
  grpc::ByteBuffer result;
  for (bool reading = false, writing = false;;) {  // their addresses are the tags
    const bool sends = !writing && run.made - run.checked < run.window() && run.more();
    if (!reading && (sends || run.checked < run.made)) reading = true, call.Read(&result, &reading);
    if (sends) {
      const grpc::Slice element(run.words * sizeof(Word));
      run.make(words_of(element));
      writing = true, call.Write({&element, 1}, &writing);
    }
    if (!reading && !writing) return;
    void* const tag = next_tag(queue);
    *static_cast<bool*>(tag) = false;
    if (tag == &reading) run.check(words_of(whole(result)));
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
  for (const auto& [name, value] : kLean) builder.AddChannelArgument(name, value);
  builder.RegisterAsyncGenericService(&service);
  const auto relay_queue = builder.AddCompletionQueue();
  const auto server = builder.BuildAndStart();
  if (!server) bench::fail("cannot bind");

  const std::string address = "127.0.0.1:" + std::to_string(port);
  std::array<Peer, bench::kWorkers> workers;
  for (Peer& peer : workers) {
    const pid_t pid = fork();
    if (pid < 0) bench::fail("cannot start a worker");
    if (pid == 0) {
      prctl(PR_SET_PDEATHSIG, SIGKILL);
      execl(argv[0], argv[0], "worker", address.c_str(), nullptr);
      std::_Exit(1);
    }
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
  std::thread([&] { relay(*relay_queue, {&client, 1}, workers); }).detach();

  bench::run_cases(argc, argv, [&](bench::Run& run) { stream(run, *call, queue); });
  std::fflush(stdout);
  std::_Exit(0);  // ends the workers too
}
