// Keeps the list of the streams that are connected to an inlet, and passes elements to a node whose error policy needs
// them.
#include <any>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <unordered_set>
#include <utility>
#include <vector>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/graph/graph.hpp"
#include "penstock/detail/graph/inlet.hpp"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/mutex.hpp"
#include "runtime/graph/passage.hpp"
#include "runtime/graph/peers.hpp"
#include "runtime/graph/sequence/node_sequence.hpp"

namespace penstock::detail {

struct Upstreams::More {
  Peers<OutletBase> from;  // all but the first
  std::unordered_set<NodeBase*> dead_letters_of;
  std::uint64_t deserted_by = 0;
  RecordedType recorded_type = nullptr;
};

Upstreams::Upstreams() = default;
Upstreams::~Upstreams() = default;

Upstreams::More& Upstreams::more() {
  if (!more_) more_.reset(new More());
  return *more_;
}

Upstreams::RecordedType Upstreams::recorded_type() const { return more_ ? more_->recorded_type : nullptr; }

void Upstreams::set_recorded_type(RecordedType type) {
  const MutexLock lock(shape_mutex());
  more().recorded_type = type;
}

std::vector<OutletBase*> Upstreams::from() const {
  std::vector<OutletBase*> all;
  if (first_from_ != nullptr) all.push_back(first_from_);
  if (more_) more_->from.each([&](OutletBase* outlet) { all.push_back(outlet); });
  return all;
}

std::size_t Upstreams::feeders() const {
  const std::size_t first = first_from_ != nullptr ? 1 : 0;
  return more_ ? first + more_->from.size() + more_->dead_letters_of.size() : first;
}

void Upstreams::add_upstream(OutletBase& from, bool counted) {
  if (first_from_ == nullptr) {
    first_from_ = &from;
  } else {
    more().from.add(&from);
  }
  deserted_ = false;
  if (counted) ++upstreams_;
}

void Upstreams::remove_upstream(OutletBase& from, bool counted, bool had_ended) {
  if (!more_ || more_->from.remove(&from) == 0) {
    first_from_ = nullptr;
    if (more_ && more_->from.size() > 0) {
      first_from_ = more_->from.first();
      more_->from.remove_first();
    }
  }
  if (first_from_ == nullptr) {
    more().deserted_by = from.node().life()->id();
    deserted_ = true;
  }
  if (!counted) return;
  --upstreams_;
  if (had_ended) --ended_;
}

bool Upstreams::deserted_by(std::uint64_t id) const {
  const MutexLock lock(shape_mutex());
  return deserted_ && more_->deserted_by == id;
}

std::vector<NodeBase*> Upstreams::dead_letters_of() const {
  if (!more_) return {};
  return {more_->dead_letters_of.begin(), more_->dead_letters_of.end()};
}

void Upstreams::add_dead_letter_of(NodeBase& node) { more().dead_letters_of.insert(&node); }

void Upstreams::remove_dead_letter_of(NodeBase& node) { more_->dead_letters_of.erase(&node); }

void Upstreams::end_now(Delivery& delivery) { node().pass_down(kEndMark, delivery); }

void Upstreams::take_carefully(const AnyElement& element, Delivery& delivery) noexcept {
  try {
    std::any value = element.to_any(element.value, element.may_move);
    if (passage_ && passage_->retries()) return passage_->attempts->take(std::move(value), delivery);
    auto error = attempt(element.push, value, delivery);
    if (!error) return;
    if (!passage().attempts) passage_->attempts.emplace(*this, element.push);
    passage_->attempts->failed(std::move(error), std::move(value), delivery);
  } catch (...) {
    node().handle_error(std::current_exception(), delivery);
  }
}

std::exception_ptr Upstreams::attempt(decltype(AnyElement::push) push, const std::any& element, Delivery& delivery) {
  attempting_ = true;
  return node().caught([&] { push(*this, element, delivery); });
}

void Upstreams::end_if_all_had_ended() {
  if (upstreams_ > 0) return;
  run_on_behalf_of_nobody(node(), [this](Delivery& delivery) {
    if (upstreams_ == 0) pass_after_retries(kEndMark, delivery);  // otherwise a stream has been connected since
  });
}

void Upstreams::while_deserted(void (*action)(Upstreams& inlet, Delivery& delivery)) {
  const auto if_deserted = [this, action](Delivery& delivery) {
    if (deserted()) action(*this, delivery);
  };
  run_on_behalf_of_nobody(
      node(), [this, if_deserted](Delivery& delivery) { after_waiting_elements(node(), if_deserted, delivery); });
}

}  // namespace penstock::detail
