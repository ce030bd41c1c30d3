#include "penstock/detail/nodes/state_reader.hpp"

#include "runtime/graph/table_paths.hpp"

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
  if (node_->facts().has_table) {
    for (const TableSource& source : sources_of_table(*node_->inlets()[1])) {
      if (source.pace && source.pace->run() == SourcePace::Run::kFailed)
        throw Unavailable("the table of '" + node_->name() + "' is out of date, because '" + source.name +
                          "' has failed");
    }
  }
  access_.share();
  access_.lock();
}

void StateReading::refuse_types() const {
  throw Error(
      "states_of<Key, State>(): '" + node_->name() +
      "' has other types. Key must be the result of its key function, and State the type of its states or rows");
}

}  // namespace penstock::detail
