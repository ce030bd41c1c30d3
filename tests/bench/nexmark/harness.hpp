// Runs one query: PROGRAM QUERY EVENTS SEED RATE [STATE_FILE [SNAPSHOT_MS]]. With a state file, it calls persist().
#pragma once

#include <map>
#include <penstock/event_time.hpp>
#include <penstock/persist.hpp>
#include <penstock/runtime.hpp>
#include <ranges>

#include "events.hpp"

using namespace std::chrono_literals;
using penstock::of_window;
using Events = penstock::Stream<Event>;
using Rows = penstock::Stream<Check>;  // a row that replaces another one is the difference of the two

inline Generator generate;

template <class T>
penstock::Stream<T> only(const Events& events) {
  return events.filter([](const Event& event) { return std::holds_alternative<T>(event); }).map([](Event event) {
    return std::get<T>(std::move(event));
  });
}

inline int run_query(int count, char** words, const std::map<std::string, Rows (*)(const Events&)>& queries) {
  if (count < 5 || !queries.contains(words[1])) return 2;
  generate = {std::stoul(words[3]), std::stol(words[4])};
  const auto source =
      penstock::from_iterable(std::views::iota(0L, std::stol(words[2])), {.loop = penstock::default_loop()});
  const auto time_of = [](const Event& event) { return std::visit([](const auto& any) { return any.time; }, event); };
  const Events events = source.named("numbers").map(generate).event_time(time_of, {.max_delay = 4s}).named("time");
  Check all;
  queries.at(words[1])(events).accumulate(std::plus<>(), Check()).named("check").sink([&](Check sum) { all = sum; });
  if (count > 5) source.persist(words[5], {.every = Millis(count > 6 ? std::stol(words[6]) : 10'000)});
  const int status = penstock::run(source);
  print_result(all);
  std::fflush(stdout);
  std::_Exit(status);
}
