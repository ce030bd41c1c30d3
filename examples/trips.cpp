// Sums taxi trips for each borough and minute of pickup.
//
//   example_trips trips.csv totals.csv bad.jsonl
//
// The input needs the columns pickup, fare, tip and pickup_borough, and must be sorted by pickup. Ctrl-C stops the
// program after it has written the totals of all trips that it has read.
#include <chrono>
#include <iostream>
#include <map>
#include <penstock/formats.hpp>
#include <penstock/own_node.hpp>
#include <penstock/penstock.hpp>
#include <stdexcept>
#include <string>
#include <utility>

using Minute = std::chrono::sys_time<std::chrono::minutes>;

struct Trip {
  Minute pickup;
  double fare = 0, tip = 0;
  std::string pickup_borough;
};

struct Total {
  Minute minute;
  std::string borough;
  int trips = 0;
  double income = 0;
};

Total price(const Trip& trip) {
  if (trip.pickup_borough.empty()) throw std::invalid_argument("the trip has no borough");
  return {trip.pickup, trip.pickup_borough, 1, trip.fare + trip.tip};
}

// Emits the totals of a minute when the next minute begins, or when the stream ends.
class PerMinute : public penstock::Operator<PerMinute, Total, Total> {
 public:
  explicit PerMinute(penstock::NodeContext context) : Operator(std::move(context), "per_minute") {}

  void receive(const Total& trip, penstock::Delivery& delivery) {
    if (trip.minute < minute_) throw std::invalid_argument("the trips are not sorted by pickup");
    if (std::exchange(minute_, trip.minute) != trip.minute) flush(delivery);
    Total& total = totals_.try_emplace(trip.borough, Total{trip.minute, trip.borough}).first->second;
    total.trips += trip.trips;
    total.income += trip.income;
  }

  void flush(penstock::Delivery& delivery) {
    for (const auto& [borough, total] : std::exchange(totals_, {})) push_down(total, delivery);
  }

 private:
  Minute minute_ = Minute::min();
  std::map<std::string, Total> totals_;
};

int main(int argc, char** argv) {
  penstock::init();
  if (argc != 4) {
    std::cerr << "usage: example_trips TRIPS.csv TOTALS.csv BAD.jsonl\n";
    return 2;
  }
  const auto client = penstock::Client::local();
  const auto aside = penstock::dead_letter_file(argv[3], {.truncate = true});

  const auto trips = penstock::from_csv<Trip>(argv[1]).named("trips").on_error(aside);
  const auto priced = trips.scatter().map(price).gather().on_error(aside);
  priced.handle(priced.attach<PerMinute>()).on_error(aside).pipe(penstock::to_csv(argv[2], {.truncate = true}));
  return penstock::run(trips);
}
