// One input of a node with several inputs, such as zip or combine_latest.
#pragma once

#include <cstddef>
#include <utility>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/graph/inlet.hpp"

namespace penstock::detail {

// Owner must have
//   template <std::size_t kIndex, class U> void receive(U&& value, Delivery& delivery);
//   template <std::size_t kIndex> void input_ended(Delivery& delivery);   // all its upstreams have ended
//   template <std::size_t kIndex> void input_left(Delivery& delivery);    // optional: all were disconnected
//   template <std::size_t kIndex> void prefetch_input(const Upcoming& next);   // optional
template <class Owner, std::size_t kIndex, class T>
class Port final : public Receiver<Port<Owner, kIndex, T>, T> {
 public:
  explicit Port(NodeBase& node) : node_(node) {}

  template <class U>
  void receive(U&& value, Delivery& delivery) {
    constexpr bool kReceives = requires { owner().template receive<kIndex>(std::forward<U>(value), delivery); };
    static_assert(kReceives,
                  "a node with several inputs needs a public function template <std::size_t kIndex, class U> void "
                  "receive(U&& value, penstock::Delivery& delivery): see own_node.hpp");
    if constexpr (kReceives) owner().template receive<kIndex>(std::forward<U>(value), delivery);
  }
  void handle_error(std::exception_ptr error, Delivery& delivery) { owner().handle_error(std::move(error), delivery); }
  NodeBase& node() override { return node_; }

  bool is_careful() const { return owner().is_careful(); }
  void end_now(Delivery& delivery) override { owner().template input_ended<kIndex>(delivery); }

  void prefetch_for([[maybe_unused]] const Upcoming& next) override {
    if constexpr (requires { owner().template prefetch_input<kIndex>(next); })
      owner().template prefetch_input<kIndex>(next);
  }

  void tell_deserted() override {
    if constexpr (requires(Delivery& delivery) { owner().template input_left<kIndex>(delivery); }) {
      this->while_deserted([](Upstreams& port, Delivery& delivery) {
        static_cast<Port&>(port).owner().template input_left<kIndex>(delivery);
      });
    }
  }

 private:
  // The owner does not exist yet when it constructs its ports.
  Owner& owner() const { return static_cast<Owner&>(node_); }

  NodeBase& node_;
};

}  // namespace penstock::detail
