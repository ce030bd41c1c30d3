// Sends and records marks of a kind that no node knows.
#pragma once

#include <string>
#include <vector>

#include "penstock/own_node.hpp"

namespace penstock::marks {

inline void send_unknown_mark(const Stream<int>& source) {
  detail::NodeBase& node = source.outlet().node();
  detail::run_on_behalf_of_nobody(node,
                                  [&node](Delivery& delivery) { node.pass_down({detail::Mark::Kind{255}}, delivery); });
}

class MarkRecorder : public Operator<MarkRecorder, int, Nothing> {
 public:
  MarkRecorder(const NodeContext& context, std::vector<std::string>* seen) : Operator(context, "marks"), seen_(seen) {}

  void receive(int value, Delivery& /*delivery*/) { seen_->push_back(std::to_string(value)); }
  void mark_now(detail::Mark mark, Delivery& /*delivery*/) override {
    seen_->emplace_back(mark.is_end() ? "end" : "mark");
  }

 private:
  std::vector<std::string>* seen_;
};

}  // namespace penstock::marks
