// Follows the orders of shops, and writes each order with the new balance of its account to PostgreSQL. billing.sql creates the
// table, and billing-orders.sh makes orders. docs/operate/several-machines.md runs it with a standby and with shards.
//
//   example_billing FOLDER DATABASE STATE [NAME [SHARDS]]
//
// STATE is a file or the address of a database. The program uses the cluster that the environment names, or else its own workers.
#include <iostream>
#include <penstock/connectors/postgres.hpp>
#include <penstock/dashboard.hpp>
#include <penstock/formats.hpp>
#include <penstock/penstock.hpp>
#include <penstock/persist.hpp>
#include <string>
#include <utility>

using namespace std::chrono_literals;

struct Order {
  std::string account;
  long cents = 0;
};
struct Bill {
  std::string account;
  long number = 0;
  long balance = 0;
};

Order with_tax(const Order& order) { return {order.account, order.cents * 120 / 100}; }
Bill next_bill(const Bill& last, const Order& order) {
  return {order.account, last.number + 1, last.balance + order.cents};
}

int main(int argc, char** argv) try {
  penstock::init();
  if (argc < 4 || argc > 6) throw penstock::Error("usage: example_billing FOLDER DATABASE STATE [NAME [SHARDS]]");
  const auto client = penstock::Client::from_environment();

  // Each shop has a folder and its own accounts. So all orders of an account are in one shard.
  const auto orders =
      penstock::from_jsonl<Order>(std::string(argv[1]) + "/*/*.jsonl", {.watch = true, .shard_by_folder = true})
          .named("orders");
  const auto taxed = orders.scatter().map(with_tax).gather();
  const auto bills = taxed.keyed_accumulate(&Order::account, next_bill, Bill()).named("balances");
  bills.map(&std::pair<std::string, Bill>::second).pipe(penstock::to_postgres(argv[2], "bills")).named("bills");

  const penstock::Dashboard health(orders);  // before persist(), so that a standby answers probes too
  orders.persist(argv[3], {.every = 1s,
                           .name = argc > 4 ? argv[4] : "billing",
                           .shards = argc > 5 ? std::stoi(argv[5]) : 1,
                           .takeover_after = 5s,
                           .shared_files = true});
  return penstock::run(orders);
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 2;
}
