// expect only: a SendingSink needs a public function void send(const T& value, Sent sent)
#include <penstock/runtime.hpp>

#include <penstock/own_node.hpp>

class ToDisk : public penstock::SendingSink<ToDisk, int> {
 public:
  explicit ToDisk(penstock::NodeContext context) : SendingSink(std::move(context), "to_disk", 10) {}
  void send(int value) { static_cast<void>(value); }
};

int main() { penstock::Stream<int>().attach_sink<ToDisk>(); }
