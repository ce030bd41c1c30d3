#include "pricing.hpp"

#include <chrono>
#include <stdexcept>
#include <thread>

long price_of_parcels(int parcels, const std::stop_token& stop) {
  if (parcels < 1) throw std::invalid_argument("the number of parcels must be at least 1");
  long cents = 0;
  for (int i = 0; i < parcels && !stop.stop_requested(); ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(1));  // stands for the search of a route
    cents += CENTS_PER_PARCEL;
  }
  return cents;
}
