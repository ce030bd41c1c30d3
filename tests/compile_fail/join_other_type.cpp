// expect: join_streams() needs one stream for each input of the node, with the type of that input
#include <penstock/runtime.hpp>

#include <penstock/own_node.hpp>

struct Sum : penstock::Join<Sum, double, double, std::string> {
  explicit Sum(penstock::NodeContext context) : Join(std::move(context), "sum") {}
  template <std::size_t kIndex, class U>
  void receive(U&&, penstock::Delivery&) {}
  template <std::size_t kIndex>
  void input_ended(penstock::Delivery& delivery) {
    this->end_down(delivery);
  }
};

int main() {
  const penstock::Stream<double> a;
  const penstock::Stream<double> b;
  penstock::join_streams<Sum>(std::tie(a, b));
}
