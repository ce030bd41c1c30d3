// expect: a node with several inputs needs a public function template <std::size_t kIndex, class U>
#include <penstock/runtime.hpp>

#include <penstock/own_node.hpp>

class Sum : public penstock::Join<Sum, int, int, int> {
 public:
  explicit Sum(penstock::NodeContext context) : Join(std::move(context), "sum") {}
  template <std::size_t kIndex>
  void receive(int value) {
    static_cast<void>(value);
  }
  template <std::size_t kIndex>
  void input_ended(penstock::Delivery&) {}
};

int main() {
  const penstock::Stream<int> a, b;
  penstock::join_streams<Sum>(std::tie(a, b));
}
