// expect: detail::Inlet<int
#include <penstock/runtime.hpp>

#include <penstock/own_node.hpp>

struct Halve : penstock::Operator<Halve, std::string, std::string> {
  explicit Halve(penstock::NodeContext context) : Operator(std::move(context), "halve") {}
  template <class U>
  void receive(U&& value, penstock::Delivery& delivery) {
    this->push_down(std::forward<U>(value), delivery);
  }
};

int main() { penstock::Stream<int>().attach<Halve>(); }
