// Tells ThreadSanitizer that an operation of gRPC starts before its completion queue returns its tag. The sanitizer
// cannot see that order, because libgrpc is not instrumented. Suppressing its reports instead would hide real races, and
// would stop each process for a second to look up the symbols.
#include <dlfcn.h>
#include <grpc/grpc.h>

#include <cstddef>

// These functions are from sanitizer/tsan_interface.h, which the package of clang-tidy lacks.
extern "C" void __tsan_acquire(void* address);
extern "C" void __tsan_release(void* address);

namespace {

// Returns the function of libgrpc that the one in this file replaces.
template <typename Function>
Function* original(Function* /*replacement*/, const char* name) {
  return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, name));
}

void note_start(void* tag) {
  if (tag != nullptr) __tsan_release(tag);
}

}  // namespace

// The project hides symbols by default, and libgrpc++ would not see them.
#pragma GCC visibility push(default)
extern "C" {

grpc_call_error grpc_call_start_batch(grpc_call* call, const grpc_op* ops, std::size_t nops, void* tag,
                                      void* reserved) {
  static auto* const start = original(grpc_call_start_batch, __func__);
  note_start(tag);
  return start(call, ops, nops, tag, reserved);
}

grpc_call_error grpc_server_request_call(grpc_server* server, grpc_call** call, grpc_call_details* details,
                                         grpc_metadata_array* request_metadata, grpc_completion_queue* cq_bound_to_call,
                                         grpc_completion_queue* cq_for_notification, void* tag_new) {
  static auto* const request = original(grpc_server_request_call, __func__);
  note_start(tag_new);
  return request(server, call, details, request_metadata, cq_bound_to_call, cq_for_notification, tag_new);
}

grpc_event grpc_completion_queue_next(grpc_completion_queue* cq, gpr_timespec deadline, void* reserved) {
  static auto* const next = original(grpc_completion_queue_next, __func__);
  const grpc_event event = next(cq, deadline, reserved);
  if (event.type == GRPC_OP_COMPLETE && event.tag != nullptr) __tsan_acquire(event.tag);
  return event;
}
}
#pragma GCC visibility pop
