// Implements Client::set_up(). The call only becomes part of the client's next tenant (tenant.hpp). The processes that
// make it start when a task needs them. This file also notes the calls of run_on_all() that later processes repeat.
#include <exception>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/bring.hpp"
#include "client/driver.hpp"
#include "client/log.hpp"
#include "penstock/client.hpp"
#include "penstock/detail/codec/exception_codec.hpp"
#include "penstock/detail/tasks/bound_plan.hpp"
#include "penstock/detail/utf8.hpp"
#include "penstock/error.hpp"
#include "penstock/task_error.hpp"

namespace penstock {
namespace {

// Waits for the futures among the arguments, and throws the first of their errors.
std::string whole_input_of(detail::CallArguments& arguments) {
  std::string input;
  for (const detail::CallArguments::Piece& piece : arguments.take()) {
    input += piece.bytes.view();
    if (piece.cell == nullptr) continue;
    piece.cell->wait();
    if (piece.cell->outcome().error) std::rethrow_exception(piece.cell->outcome().error);
    const detail::CellPtr value = client::wait_for_whole(detail::Encoded(piece.cell->outcome()));
    if (value->outcome().error) std::rethrow_exception(value->outcome().error);
    input += value->outcome().bytes();
  }
  return input;
}

// Makes the call in this process. Throws the outage with which tasks on a worker would fail.
void call_here(const client::SetUp& call) {
  const auto plan = detail::BoundPlan::bind({&call.stage, 1});
  if (!plan.ok()) throw Error(std::string(plan.status().message()));
  std::string result;
  const std::optional<detail::TaskFailure> failure = plan->run(call.input, result);
  if (!failure) return;
  std::rethrow_exception(
      make_task_error({.kind = failure->raised ? TaskErrorKind::kRaised : TaskErrorKind::kBadArguments,
                       .type = failure->type,
                       .text = failure->text,
                       .task = "set_up(" + call.stage.function + ")",
                       .worker = "this program",
                       .attempt = 1,
                       .outage = true,
                       .cause = detail::decode_exception(failure->cause)}));
}

}  // namespace

void Client::add_set_up(const detail::CallSpec& call, detail::CallArguments arguments, const Extents& extents) const {
  auto stage = detail::make_stage(*call.entry, arguments.constants_of(call));
  if (!stage.ok()) throw Error(std::string(stage.status().message()));
  driver().set_up({*std::move(stage), whole_input_of(arguments), arguments.take_uses()}, extents);
}

void client::Driver::set_up(SetUp call, const proto_globals::Extents& extents) {
  if (!options_.task_key.empty()) {
    throw Error("a task cannot call set_up(). Call it in the program, and it also holds for the tasks of its tasks");
  }
  // The workers are threads of this process. Earlier tasks must not see the call, so they finish first.
  if (options_.has_thread_workers) {
    wait_until_settled();
    return call_here(call);
  }
  const std::optional<SetUp> copy = verifier_ ? std::optional(call) : std::nullopt;
  add_globals(call, extents);
  tenants_.add(std::move(call));
  call_plans_.clear();
  if (!copy) return;
  // With PENSTOCK_VERIFY, this is one more process that runs the client's tasks.
  verifier_->prepare_for_set_up();
  try {
    call_here(*copy);
  } catch (const Error& error) {
    log().warn("PENSTOCK_VERIFY: the function of set_up() fails in this program: {}", detail::printable(error.what()));
  }
}

std::shared_ptr<client::RepeatedCall> Client::repeat_later(const std::vector<WorkerInfo>& workers,
                                                           const detail::CallSpec& call,
                                                           detail::CallArguments arguments,
                                                           const Extents& extents) const {
  auto stage = detail::make_stage(*call.entry, arguments.constants_of(call));
  if (!stage.ok()) throw Error(std::string(stage.status().message()));
  std::string input;
  try {
    input = whole_input_of(arguments);
  } catch (const Error&) {
    return nullptr;  // The tasks fail with the same error.
  }
  return driver().repeat_later({*std::move(stage), std::move(input), arguments.take_uses(), true}, extents,
                               usable_workers(workers));
}

void Client::note_task_of(const std::shared_ptr<client::RepeatedCall>& call, detail::CellPtr task) {
  if (call != nullptr) call->add_task(std::move(task));
}

std::shared_ptr<client::RepeatedCall> client::Driver::repeat_later(SetUp call, const proto_globals::Extents& extents,
                                                                   std::vector<std::string> processes) {
  if (!options_.task_key.empty() || options_.has_thread_workers) return nullptr;
  add_globals(call, extents);
  auto repeated = tenants_.repeat(std::move(call), std::move(processes));
  if (repeated != nullptr) repeated->excuse_losses_of(weak_from_this());
  return repeated;
}

std::string client::Driver::tenant_key() const {
  const TenantPtr tenant = tenants_.current();
  return tenant != nullptr ? tenant->key : "";
}

}  // namespace penstock
