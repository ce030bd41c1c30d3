#include "penstock/detail/monitor/state_reader.hpp"

#include "penstock/detail/nodes/table_load.hpp"

namespace penstock::detail {
namespace {

StateAccess& state_access_of(NodeBase& node) {
  if (auto* const access = dynamic_cast<StateAccess*>(&node)) return *access;
  throw Error("states_of(): '" + node.name() +
              "' has no states to read. Pass the stream that keyed_accumulate(), keyed_process() or look_up().by() has "
              "returned, without a later node such as gather()");
}

}  // namespace

StateReading::StateReading(const NodeHandle& handle) : node_(handle.pin()), access_(state_access_of(*node_)) {
  if (TableLoad* const load = access_.table_load()) {
    const TableLoad::State state = load->state_for_reader();
    if (state == TableLoad::State::kBroken)
      throw Unavailable("the table of '" + node_->name() +
                        "' cannot be read, because its source has failed or was closed before its end");
    is_loaded_ = state == TableLoad::State::kLoaded;
  }
  // A node has no lock until its first reader creates one here.
  access_.share();
  access_.lock();
}

void StateReading::refuse_types() const {
  throw Error(
      "states_of<Key, State>(): '" + node_->name() +
      "' has other types. Key must be the result of its key function, and State the type of its states or rows");
}

}  // namespace penstock::detail
