// The examples in the comments of the headers for event time. See header_examples.cpp.
#include <chrono>
#include <iostream>
#include <penstock/event_time.hpp>
#include <penstock/penstock.hpp>
#include <string>

namespace examples::times {

using namespace std::chrono_literals;  // NOLINT: for tests

struct Hit {
  penstock::EventTime time;
  std::string url, symbol, sensor;
  double seconds;
  int id, order;
};
using Trade = Hit;
using Quote = Hit;
using Order = Hit;
using Payment = Hit;
using Reading = Hit;
using Hits = penstock::Stream<Hit>;

constexpr auto print = [](const auto&) {};
constexpr auto store = print;

void windows(const Hits& hits) {
  hits.event_time(&Hit::time).exchange(&Hit::url).named("by_url").tumbling(1min).by(&Hit::url).count().sink(print);
  hits.event_time(&Hit::time, {.max_delay = 10s, .idle_after = 30s}).tumbling(1min).by(&Hit::url).count().sink(print);

  using penstock::of_window;
  hits.event_time(&Hit::time, {.max_delay = 5s})
      .tumbling(1min)
      .by(&Hit::url)
      .aggregate_all(of_window.count(), of_window.mean(&Hit::seconds), of_window.quantile(0.95, &Hit::seconds));
  hits.event_time(&Hit::time).tumbling(std::chrono::months(1), {.zone = "Europe/Berlin"}).count();

  hits.by(&Hit::url).count().sink([](const auto& total) { std::cout << total.key << ' ' << total.value << '\n'; });
  hits.total().mean(&Hit::seconds).sink([](double mean) { std::cout << mean << '\n'; });
}

void with_workers(const Hits& hits) {
  hits.scatter().keyed_process(&Hit::url, 0, [](int& count, const Hit&) { return ++count; }).gather();
  hits.scatter().event_time(&Hit::time, {.max_delay = 5s}).tumbling(1min).by(&Hit::url).count().gather().sink(print);
}

void joins(const Hits& trades, const Hits& quotes, const Hits& orders, const Hits& payments) {
  trades.event_time(&Trade::time)
      .as_of(quotes.event_time(&Quote::time), 1s)
      .by(&Trade::symbol, &Quote::symbol)
      .sink(store);
  orders.event_time(&Order::time)
      .interval_join(payments.event_time(&Payment::time), 0s, 1h)
      .by(&Order::id, &Payment::order);
}

void keyed_process(const Hits& readings) {
  readings.event_time(&Reading::time)
      .keyed_process<std::string>(
          &Reading::sensor, 0,
          [](int&, const Reading&, auto& context) {
            context.cancel_timers();
            context.wake_at(context.time() + 5min);
          },
          [](int&, auto& context) {
            if (!context.has_ended()) context.emit(context.key() + " is silent");
            context.forget();
          });
}

}  // namespace examples::times
