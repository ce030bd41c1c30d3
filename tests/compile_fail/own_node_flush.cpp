// expect only: flush() of a node must be public and take a penstock::Delivery&
#include <penstock/runtime.hpp>

#include <penstock/own_node.hpp>

class Last : public penstock::Operator<Last, int, int> {
 public:
  explicit Last(penstock::NodeContext context) : Operator(std::move(context), "last") {}
  void receive(int value, penstock::Delivery&) { last_ = value; }
  void flush() {}

 private:
  int last_ = 0;
};

int main() { penstock::Stream<int>().attach<Last>(); }
