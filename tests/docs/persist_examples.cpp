// The examples in the comments of the headers for persist(). See header_examples.cpp.
#include <functional>
#include <penstock/own_node.hpp>
#include <penstock/persist.hpp>
#include <penstock/runtime.hpp>
#include <string>
#include <vector>

namespace examples::persisted {

long amount(const std::string& line);

int totals() {
  auto orders = penstock::from_textfile("orders.txt", {.tail = true}).named("orders");
  orders.map(amount).accumulate(std::plus<>(), 0L).named("total").sink_to_textfile("totals.txt").named("out");
  orders.persist("state.db");
  return penstock::run(orders);
}

class Counter : public penstock::Operator<Counter, int, int> {
 public:
  void receive(int value, penstock::Delivery& delivery);
  void saves(penstock::SavedState& saved) override { saved.keep(count_, recent_); }

 private:
  int count_ = 0;
  std::vector<int> recent_;
};

}  // namespace examples::persisted
