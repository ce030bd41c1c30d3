// Sums taxi trips for each borough and minute of pickup.
//
//   example_trips trips.csv totals.csv bad.jsonl
//
// The input needs the columns pickup, fare, tip and pickup_borough. The trips of one year may be in any order. Ctrl-C stops the
// program after it has written the totals of all trips that it has read.
#include <chrono>
#include <iostream>
#include <penstock/event_time.hpp>
#include <penstock/formats.hpp>
#include <penstock/penstock.hpp>
#include <stdexcept>
#include <string>

using namespace std::chrono_literals;

struct Trip {
  penstock::EventTime pickup;
  double fare = 0, tip = 0;
  std::string pickup_borough;
};

struct Total {
  penstock::EventTime minute;
  std::string borough;
  std::size_t trips = 0;
  double income = 0;
};

Total price(const Trip& trip) {
  if (trip.pickup_borough.empty()) throw std::invalid_argument("the trip has no borough");
  return {trip.pickup, trip.pickup_borough, 1, trip.fare + trip.tip};
}

int main(int argc, char** argv) {
  penstock::init();
  if (argc != 4) {
    std::cerr << "usage: example_trips TRIPS.csv TOTALS.csv BAD.jsonl\n";
    return 2;
  }
  const auto client = penstock::Client::local();
  const auto aside = penstock::dead_letter_file(argv[3], {.truncate = true});

  const auto trips = penstock::from_csv<Trip>(argv[1]).named("trips").on_error(aside);
  trips.event_time(&Trip::pickup, {.max_delay = std::chrono::years(1), .max_ahead = 24h})
      .on_error(aside)
      .scatter()
      .map(price)
      .gather()
      .on_error(aside)
      .tumbling(1min)
      .by(&Total::borough)
      .aggregate_all(penstock::of_window.count(), penstock::of_window.sum(&Total::income))
      .map([](const auto& window) {
        return Total{window.start, window.key, std::get<0>(window.value), std::get<1>(window.value)};
      })
      .pipe(penstock::to_csv(argv[2], {.truncate = true}));
  return penstock::run(trips);
}
