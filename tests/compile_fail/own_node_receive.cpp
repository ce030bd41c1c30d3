// expect only: a node needs a public function template <class U> void receive(U&& value, penstock::Delivery& delivery)
#include <penstock/runtime.hpp>

#include <penstock/own_node.hpp>

class Halves : public penstock::Operator<Halves, int, int> {
 public:
  explicit Halves(penstock::NodeContext context) : Operator(std::move(context), "halves") {}
  void receive(int value) { static_cast<void>(value); }
};

int main() { penstock::Stream<int>().attach<Halves>(); }
