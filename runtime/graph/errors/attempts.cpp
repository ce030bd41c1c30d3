#include "runtime/graph/errors/attempts.hpp"

#include <utility>

#include "penstock/detail/graph/node.hpp"

namespace penstock::detail {

void Attempts::failed(std::exception_ptr error, std::any element, Delivery& delivery) {
  NodeBase& node = inlet_.node();
  for (Retried retried;;) {
    const std::optional<Duration> pause = node.pause_before_retry(error, retried);
    if (!pause) return node.give_up(std::move(error), std::move(element), delivery);
    if (*pause > Duration::zero()) {
      take(std::move(element), delivery, retried);
      return wait(*pause);
    }
    error = attempt(element, delivery);
    if (!error) return;
  }
}

void Attempts::take(std::any element, Delivery& delivery, Retried retried) {
  waiting_.push_back({std::move(element), delivery.hold(), retried});
  backlog_.entered();
}

void Attempts::keep(Mark mark, Delivery& delivery) { backlog_.keep(inlet_.node(), mark, delivery); }

std::exception_ptr Attempts::attempt(const std::any& element, Delivery& delivery) {
  return inlet_.attempt(receive_, element, delivery);
}

void Attempts::wait(Duration pause) {
  inlet_.node().after_pause(pause, [this] { go_on(); });
}

void Attempts::go_on() {
  NodeBase& node = inlet_.node();
  do {
    Item& item = waiting_.front();
    if (auto error = attempt(item.element, item.delivery)) {
      if (const auto pause = node.pause_before_retry(error, item.retried)) return wait(*pause);
      node.give_up(std::move(error), std::move(item.element), item.delivery);
    }
    const Item done = std::move(item);  // destroyed last, because that may complete an emit(), which may emit again
    waiting_.pop_front();
  } while (backlog_.left([this](Mark mark, Delivery& delivery) { inlet_.arrive(mark, delivery); }));
}

}  // namespace penstock::detail
