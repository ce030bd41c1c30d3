#include "penstock/detail/nodes/joins/join_wait.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/waiter.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/error.hpp"
#include "runtime/graph/topology/topology.hpp"

namespace penstock::detail {
namespace {

std::string ahead(std::size_t maxsize) {
  return "one input of a join is " + std::to_string(maxsize) + " elements ahead of another, and ";
}

}  // namespace

std::exception_ptr waits_in_vain(std::size_t maxsize) {
  return std::make_exception_ptr(
      Error(ahead(maxsize) + "nothing emits into the other one, so this emit() would wait forever: raise maxsize, or "
                             "emit into the other input first"));
}

void JoinWait::begin(NodeBase& join, std::size_t maxsize) {
  Loop* const loop = join.loop();
  const bool in_vain = fed_by_one_source(join);
  if (loop == nullptr) {
    if (in_vain) std::rethrow_exception(waits_in_vain(maxsize));
    throw Error(ahead(maxsize) +
                "without a loop its emit() cannot wait: emit into the other input first, or raise maxsize. If another "
                "thread feeds that input, give the graph a loop, as in Stream<T>(loop)");
  }
  if (in_vain && !runs_in_calls(*loop)) refuse_later(join);
}

void JoinWait::refuse_later(NodeBase& join) {
  Loop& loop = *join.loop();
  loop.cancel(timer_);
  any_tuple_ = false;
  timer_ = loop.call_at(loop.now() + patience.in_vain.load(), join.while_alive([this, &join] {
    if (any_tuple_) return refuse_later(join);
    join.refuse_vain_waits();
  }));
}

bool JoinWait::fed_by_one_source(NodeBase& join) {
  return one_source_.get([&join] {
    const MutexLock lock(shape_mutex());
    return is_fed_by_one_source(join, true);
  });
}

void refuse_emits(NodeBase& join, std::size_t maxsize, std::size_t count,
                  absl::FunctionRef<void(std::any& element, Delivery& delivery)> take_last) {
  std::vector<std::pair<std::any, Delivery>> refused(count);
  for (auto& [element, delivery] : refused) take_last(element, delivery);
  for (auto one = refused.rbegin(); one != refused.rend(); ++one) {
    join.give_up(waits_in_vain(maxsize), std::move(one->first), one->second);
  }
}

}  // namespace penstock::detail
