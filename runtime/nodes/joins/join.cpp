#include "penstock/detail/nodes/joins/join.hpp"

#include <algorithm>
#include <utility>
#include "penstock/log.hpp"

namespace penstock::detail {

std::vector<Upstreams*> without_null(std::initializer_list<Upstreams*> inlets) {
  std::vector<Upstreams*> all = inlets;
  std::erase(all, nullptr);
  return all;
}

void warn_of_unpaired(const NodeBase& join) {
  log(LogLevel::kWarning, "stream",
      "'" + join.name() +
          "' drops the elements of its first input, because another input has ended without any element");
}

void check_emit_on(const std::vector<std::size_t>& emit_on, std::size_t streams) {
  for (const std::size_t index : emit_on) {
    if (index >= streams) {
      throw Error("combine_latest(): emit_on contains " + std::to_string(index) + ", but the last stream is number " +
                  std::to_string(streams - 1));
    }
  }
}

Joined::Joined() = default;
Joined::~Joined() = default;

void Joined::add(NodePtr upstream, OutletBase& outlet, Upstreams::RecordedType type) {
  outlet.check_can_connect();
  upstreams.push_back(std::move(upstream));
  outlets.push_back(&outlet);
  types.push_back(type);
}

const NodeContext& Joined::join() const {
  std::vector<Shared<LoopDomain>> domains;
  for (const auto& upstream : upstreams) domains.push_back(upstream->context().domain);
  LoopDomain::join(domains);
  for (const auto& upstream : upstreams) upstreams.front()->graph()->join(*upstream->graph());
  return upstreams.front()->context();
}

void Joined::connect(NodeBase& node) const {
  const auto inlets = node.inlets();  // in the same order; all streams of a union share one
  try {
    for (std::size_t i = 0; i < outlets.size(); ++i) {
      Upstreams& inlet = *inlets[std::min(i, inlets.size() - 1)];
      inlet.set_recorded_type(types[i]);
      outlets[i]->add_downstream(inlet);
    }
  } catch (...) {
    destroy(node);
    throw;
  }
  for (Upstreams* inlet : inlets) inlet->end_if_all_had_ended();
}

}  // namespace penstock::detail
