// The examples in the comments of the headers for records. See header_examples.cpp.
#include <penstock/formats.hpp>
#include <penstock/penstock.hpp>
#include <string>

namespace examples::records {

struct Order {
  double amount;
};
using Trip = Order;
using Booking = Order;

Order price(const Order& order);
void publish(const std::string& text);

int formats() {
  const auto trips = penstock::from_csv<Trip>("trips.csv");
  trips.on_error(penstock::dead_letter_file("bad.jsonl"));
  trips.pipe(penstock::to_jsonl("trips.jsonl"));
  return penstock::run(trips);
}

void sources() {
  const auto trips = penstock::from_csv<Trip>("trips.csv");
  const auto bookings = penstock::from_csv<Booking>("bank.csv", {{"Betrag (EUR)", &Booking::amount}}, {.decimal = ','});
  const auto orders = penstock::from_jsonl<Order>("orders.jsonl.gz");
}

struct Sale {
  std::chrono::sys_seconds time;
  std::string shop;
};

void dataset(const penstock::Stream<Sale>& sales) {
  sales.pipe(penstock::to_csv("out/shop={key}/%F.csv.gz", penstock::rolled_by(&Sale::time).by(&Sale::shop)));
}

void sinks(const penstock::Stream<Order>& orders, const penstock::Stream<Order>& totals) {
  orders.map(price).on_error(penstock::dead_letter_file("bad.jsonl"));
  totals.pipe(penstock::to_csv("totals.csv", {.truncate = true}));
  orders.pipe(penstock::to_jsonl("orders.jsonl"));
}

void json(const penstock::Stream<std::string>& lines) {
  lines.scatter().map(penstock::parse_json<Order>).map(price).gather().map(penstock::to_json<Order>).sink(publish);
}

}  // namespace examples::records
