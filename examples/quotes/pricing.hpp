// The shared library of the server in server.cpp. It knows nothing of Penstock.
#pragma once

#include <stop_token>

// Returns the price of so many parcels in cents. Each parcel takes a millisecond. After a stop request it returns early.
[[gnu::visibility("default")]] long price_of_parcels(int parcels, const std::stop_token& stop);
