// Retries failed elements, and keeps the element for policies that pass it on with its error. The order is preserved:
// while one element waits for its next attempt, later elements wait too.
#pragma once

#include <any>
#include <deque>
#include <exception>

#include "penstock/detail/graph/backlog.hpp"
#include "penstock/failure.hpp"

namespace penstock::detail {

class NodeBase;
class Upstreams;

// The retries of one inlet. Use it on the node's thread only. Elements are stored as std::any, so that this class is
// not compiled again for each node type.
class Attempts {
 public:
  // Passes the element to the inlet's node again.
  using Receive = void (*)(Upstreams& inlet, const std::any& element, Delivery& delivery);

  Attempts(Upstreams& inlet, Receive receive) : inlet_(inlet), receive_(receive) {}

  // Whether any element waits.
  bool busy() const { return !backlog_.empty(); }

  // Call it after the first attempt of an element failed. Must not be busy().
  void failed(std::exception_ptr error, std::any element, Delivery& delivery);
  // Queues an element after those that wait.
  void take(std::any element, Delivery& delivery, Retried retried = {});
  // The same for a mark, which then arrives through Upstreams::arrive(). Must be busy().
  void keep(Mark mark, Delivery& delivery);

 private:
  struct Item {
    std::any element;
    Delivery delivery;
    Retried retried;
  };

  std::exception_ptr attempt(const std::any& element, Delivery& delivery);
  void wait(Duration pause);
  void go_on();

  Upstreams& inlet_;
  const Receive receive_;
  std::deque<Item> waiting_;  // the first waits for its pause, the others for the first
  Backlog backlog_{Backlog::End::kInTurn};
};

}  // namespace penstock::detail
