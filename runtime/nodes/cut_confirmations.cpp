#include "penstock/detail/nodes/cut_confirmations.hpp"

#include <deque>
#include <utility>
#include <vector>

#include "penstock/detail/graph/decoupled.hpp"

namespace penstock::detail {

struct CutConfirmations::Waiting {
  struct Cut {
    Mark mark;
    std::size_t unconfirmed;  // since the cut before it
  };
  std::deque<Cut> cuts;
  std::vector<absl::AnyInvocable<void()>> actions;
};

CutConfirmations::CutConfirmations() = default;
CutConfirmations::~CutConfirmations() = default;

void CutConfirmations::left(NodeBase& sink, std::uint64_t cuts_before) {
  if (cuts_before == cuts_) return static_cast<void>(--after_last_);
  --waiting_->cuts[cuts_before - passed_].unconfirmed;
  pass_confirmed(sink);
}

void CutConfirmations::pass(NodeBase& sink, Mark cut) {
  if (!waiting_) waiting_.reset(new Waiting);
  waiting_->cuts.push_back({cut, std::exchange(after_last_, 0)});
  ++cuts_;
  pass_confirmed(sink);
}

void CutConfirmations::after_cut(absl::AnyInvocable<void()> action) { waiting_->actions.push_back(std::move(action)); }

void CutConfirmations::pass_confirmed(NodeBase& sink) {
  while (!waiting_->cuts.empty() && waiting_->cuts.front().unconfirmed == 0) {
    const Mark cut = waiting_->cuts.front().mark;
    waiting_->cuts.pop_front();
    ++passed_;
    run_on_behalf_of_nobody(sink, [&sink, cut](Delivery& delivery) { sink.pass_down(cut, delivery); });
    for (auto& action : std::exchange(waiting_->actions, {})) sink.loop()->post(sink.while_alive(std::move(action)));
  }
}

}  // namespace penstock::detail
