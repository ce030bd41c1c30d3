#include "penstock/detail/time/nanos.hpp"

#include <array>
#include <cstdio>
#include <ctime>

#include "penstock/error.hpp"

namespace penstock::detail {

std::string text_of_time(EventNanos time) {
  constexpr EventNanos kNanosInSecond = 1'000'000'000;
  const std::time_t seconds = time / kNanosInSecond - (time % kNanosInSecond < 0 ? 1 : 0);
  std::tm parts{};
  gmtime_r(&seconds, &parts);
  std::array<char, 40> date{};
  std::string text(date.data(), std::strftime(date.data(), date.size(), "%FT%T", &parts));
  const EventNanos fraction = (time % kNanosInSecond + kNanosInSecond) % kNanosInSecond;
  if (fraction == 0) return text + "Z";
  // The added second gives the fraction its leading zeros, and substr() removes that second again.
  text += "." + std::to_string(kNanosInSecond + fraction).substr(1);
  return text.substr(0, text.find_last_not_of('0') + 1) + "Z";
}

void refuse_time(double seconds) {
  std::array<char, 32> number{};
  const int size = std::snprintf(number.data(), number.size(), "%g", seconds);
  throw Error("event_time(): the time is " + std::string(number.data(), static_cast<std::size_t>(size)) +
              " s after 1970, which is outside of the years 1678 to 2261. Check its unit");
}

}  // namespace penstock::detail
