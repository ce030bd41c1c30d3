// The examples in the comments of the headers for tables and schemas. See header_examples.cpp.
#include <google/protobuf/type.pb.h>

#include <penstock/schemas.hpp>
#include <string>
#include <utility>

namespace schema_examples {

// A class of Protobuf's own library stands in for a generated one.
namespace shop {
using Customer = google::protobuf::EnumValue;
}

struct Account {
  int id = 0;
  std::string owner = {};
};
struct Order {
  long id = 0;
  int customer_id = 0;
  penstock::Decimal<2> amount;
};
using Sale = std::pair<Order, shop::Customer>;
using Topic = penstock::Stream<penstock::KafkaMessage>;

std::string region_of(const Sale& sale);
penstock::Decimal<2> amount_of(const Sale& sale);
void show_change(const penstock::Change<penstock::KeyedTotal<std::string, penstock::Decimal<2>>>& change);
void publish(const std::string& bytes);

// NOLINTBEGIN(misc-use-internal-linkage,clang-analyzer-deadcode.DeadStores): the examples are only compiled
void decimal() {
  const penstock::Decimal<2> price("19.99");
  const penstock::Decimal<2> tax = (price * 3 * penstock::Decimal<2>("0.19")).round<2>();  // 11.39
}

void change(const penstock::Stream<penstock::Change<Account>>& edits) {
  edits.emit(penstock::Change<Account>::upsert({.id = 7, .owner = "ada"}));
  edits.emit(penstock::Change<Account>::deletion({.id = 7}));
}

void table(const penstock::Stream<penstock::Change<Order>>& order_changes,
           const penstock::Table<int, shop::Customer>& customers) {
  const auto orders = order_changes.table(&Order::id);
  const auto revenue = orders.join(customers, &Order::customer_id).by(region_of).sum(amount_of);
  revenue.sink(show_change);
}

void schemas(const Topic& order_topic, const Topic& customer_topic, const std::string& password) {
  const penstock::Registry registry("http://localhost:8081");
  const auto orders = order_topic.map(penstock::parse_change<Order>, registry).table(&Order::id);
  const penstock::Registry secured("https://registry:8081", {.user = "billing", .password = password});
  order_topic.map(penstock::parse_avro<Order>, registry)
      .map(penstock::to_avro, registry.subject("copy-value"))
      .sink(publish);
  const auto names = customer_topic.map(penstock::parse_protobuf<shop::Customer>, registry).map(&shop::Customer::name);
  const auto customers =
      customer_topic.map(penstock::parse_row<shop::Customer>, registry).table(&shop::Customer::number);
}
// NOLINTEND(misc-use-internal-linkage,clang-analyzer-deadcode.DeadStores)

}  // namespace schema_examples
