// The rows of nodes for single elements, running values, totals, joins and error policies.
#include <asio/awaitable.hpp>
#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/io_context.hpp>
#include <cstddef>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "penstock/distributed_stream.hpp"
#include "penstock/failure.hpp"
#include "penstock/sources/from_iterable.hpp"
#include "penstock/stream.hpp"
#include "tests/bench/nodes/checksum.hpp"
#include "tests/bench/nodes/rows.hpp"
#include "tests/bench/nodes/streams.hpp"
#include "tests/bench/nodes/workers.hpp"

namespace penstock::bench {
namespace {

constexpr auto kIsOdd = [](const Event& event) { return !kIsEven(event); };
constexpr auto kPair = [](const Event& event) { return std::pair(event.user, event.amount); };
constexpr auto kDigits = [](const Event& event) {
  return std::vector<long>{event.amount / 100, event.amount / 10 % 10, event.amount % 10};
};
constexpr auto kUsers = [](const std::vector<Event>& events) {
  std::vector<std::string> users;
  users.reserve(events.size());
  for (const Event& event : events) users.push_back(event.user);
  return users;
};
constexpr auto kProcess = [](long& total, const Event& event) { return std::pair(event.user, total += event.amount); };
constexpr auto kDistinct = [](const Frequencies<std::string>& counts) { return counts.size(); };
constexpr auto kLastDigit = [](const Event& event) { return event.user.substr(event.user.size() - 1); };
constexpr auto kRarelyFails = [](const Event& event) {
  if (event.amount < 10) throw std::runtime_error("the amount is too small");
  return event;
};

asio::awaitable<Event> same_later(Event event) { co_return event; }

asio::awaitable<void> await_each(Events events, Checksum* sum) {
  for (const Event& event : events) (*sum)(co_await same_later(event));
}

void take_later(Events events, Checksum& sum) {
  asio::io_context io(1);
  asio::co_spawn(io, await_each(events, &sum), asio::detached);
  io.run();
}

void take_users(Events events, Checksum& sum) {
  for (const Event& event : events) sum(event.user);
}

void take_with_amounts(Events events, Checksum& sum) {
  for (const Event& event : events) sum(event, event.amount);
}

void take_even(Events events, Checksum& sum) {
  for (const Event& event : events) {
    if (kIsEven(event)) sum(event);
  }
}

void take_unless_failed(Events events, Checksum& sum) {
  for (const Event& event : events) {
    try {
      sum(kRarelyFails(event));
    } catch (const std::runtime_error&) {
      continue;
    }
  }
}

void add_for_each_user(Events events, Checksum& sum) {
  std::unordered_map<std::string, long> totals;
  for (const Event& event : events) sum(event.user, totals[event.user] += event.amount);
}

template <class Key>
void count_distinct(Events events, Checksum& sum, Key key) {
  std::unordered_map<std::string, std::size_t> counts;
  for (const Event& event : events) {
    ++counts[key(event)];
    sum(counts.size());
  }
}

// Has a value for each of the keys that were used last.
class RecentKeys {
 public:
  static constexpr std::size_t kLimit = 500;

  long& operator[](const std::string& key) {
    const auto [entry, is_new] = positions_.try_emplace(key);
    if (is_new) entry->second = order_.emplace(order_.end(), key, 0);
    order_.splice(order_.end(), order_, entry->second);
    if (order_.size() > kLimit) {
      positions_.erase(order_.front().first);
      order_.pop_front();
    }
    return order_.back().second;
  }

 private:
  using Order = std::list<std::pair<std::string, long>>;
  Order order_;
  std::unordered_map<std::string, Order::iterator> positions_;
};

std::vector<Event> table_of_users() {
  std::vector<Event> rows;
  for (long i = 0; i < 500; ++i) rows.push_back({Time(), "user" + std::to_string(2 * i), i});
  return rows;
}

void add_single_elements() {
  local_and_on_workers(
      "from_iterable, sink, scatter, gather", [](const auto& s) { return s; }, take_all);
  local_and_on_workers(
      "map", [](const auto& s) { return s.map([](const Event& event) { return event.user; }); }, take_users);
  local(
      "map: a coroutine", [](const auto& s) { return s.map(same_later); }, take_later, 2000);
  local(
      "map_async", [](const auto& s) { return s.map_async(same_later, 16); }, take_later, 2000);
  local_and_on_workers(
      "map_batches", [](const auto& s) { return s.map_batches(kUsers); },
      [](Events events, Checksum& sum) {
        std::vector<Event> batch;
        for (const Event& event : events) {
          batch.push_back(event);
          if (batch.size() < 32 && &event != &events.back()) continue;
          for (const std::string& user : kUsers(batch)) sum(user);
          batch.clear();
        }
      });
  local_and_on_workers(
      "starmap", [](const auto& s) { return s.map(kPair).starmap([](const std::string& user, long) { return user; }); },
      take_users);
  local_and_on_workers(
      "pluck", [](const auto& s) { return s.pluck(&Event::user); }, take_users);
  local_and_on_workers(
      "flatten, concat", [](const auto& s) { return s.map(kDigits).flatten(); },
      [](Events events, Checksum& sum) {
        for (const Event& event : events) {
          for (const long digit : kDigits(event)) sum(digit);
        }
      });
  local_and_on_workers(
      "filter", [](const auto& s) { return s.filter(kIsEven); }, take_even);
  local_and_on_workers(
      "remove", [](const auto& s) { return s.remove(kIsOdd); }, take_even);
  local_and_on_workers(
      "unique", [](const auto& s) { return s.unique(&Event::user); },
      [](Events events, Checksum& sum) {
        std::unordered_set<std::string> seen;
        for (const Event& event : events) {
          if (seen.insert(event.user).second) sum(event);
        }
      });
  local_and_on_workers(
      "unique: with maxsize", [](const auto& s) { return s.unique(&Event::user, {.maxsize = RecentKeys::kLimit}); },
      [](Events events, Checksum& sum) {
        RecentKeys counts;
        for (const Event& event : events) {
          if (++counts[event.user] == 1) sum(event);
        }
      });
  local_and_on_workers(
      "slice", [](const auto& s) { return s.slice(1); },
      [](Events events, Checksum& sum) { take_all(events.subspan(1), sum); });
  local_and_on_workers(
      "take_until", [](const auto& s) { return s.take_until([](const Event& event) { return event.amount < 0; }); },
      take_all);
}

void add_running_values() {
  local_and_on_workers(
      "accumulate, scan",
      [](const auto& s) {
        return s.accumulate(
            [](const Event& top, const Event& event) { return top.amount < event.amount ? event : top; });
      },
      [](Events events, Checksum& sum) {
        Event top = events.front();
        for (const Event& event : events) {
          if (top.amount < event.amount) top = event;
          sum(top);
        }
      });
  local_and_on_workers(
      "keyed_accumulate", [](const auto& s) { return s.keyed_accumulate(&Event::user, kAdd, 0L); }, add_for_each_user);
  local_and_on_workers(
      "keyed_accumulate: with max_keys",
      [](const auto& s) { return s.keyed_accumulate(&Event::user, kAdd, 0L, {.max_keys = RecentKeys::kLimit}); },
      [](Events events, Checksum& sum) {
        RecentKeys totals;
        for (const Event& event : events) sum(event.user, totals[event.user] += event.amount);
      });
  local_and_on_workers(
      "keyed_process", [](const auto& s) { return s.keyed_process(&Event::user, 0L, kProcess); }, add_for_each_user);
  local_and_on_workers(
      "keyed_process: with expire_after",
      [](const auto& s) { return s.keyed_process(&Event::user, 0L, kProcess, {.expire_after = 1h}); },
      add_for_each_user);
  local(
      "frequencies", [](const auto& s) { return s.pluck(&Event::user).frequencies().map(kDistinct); },
      [](Events events, Checksum& sum) { count_distinct(events, sum, std::mem_fn(&Event::user)); });
  // All counts travel with each result, so there are only ten.
  on_workers(
      "frequencies", [](const auto& s) { return s.map(kLastDigit).frequencies().map(kDistinct).gather(); },
      [](Events events, Checksum& sum) { count_distinct(events, sum, kLastDigit); });
  local_and_on_workers(
      "by", [](const auto& s) { return s.by(&Event::user).sum(&Event::amount); },
      [](Events events, Checksum& sum) {
        std::unordered_map<std::string, long> totals;
        for (const Event& event : events) totals[event.user] += event.amount;
        for (const auto& total : std::map(totals.begin(), totals.end())) sum(total);
      });
  local_and_on_workers(
      "total", [](const auto& s) { return s.total().count_distinct(&Event::user); },
      [](Events events, Checksum& sum) {
        std::unordered_set<std::string> users;
        for (const Event& event : events) users.insert(event.user);
        sum(users.size());
      });
}

// Two branches of one stream meet, except in look_up().
void add_joins() {
  local_and_on_workers(
      "zip", [](const auto& s) { return s.zip(s.map(kAmount)); }, take_with_amounts);
  local_and_on_workers(
      "zip_latest",
      [](const auto& s) {
        const auto amounts = s.map(kAmount);
        return s.zip_latest(amounts);
      },
      take_with_amounts);
  local_and_on_workers(
      "combine_latest", [](const auto& s) { return s.filter(kIsEven).combine_latest(s.filter(kIsOdd)); },
      [](Events events, Checksum& sum) {
        std::optional<Event> even;
        std::optional<Event> odd;
        for (const Event& event : events) {
          (kIsEven(event) ? even : odd) = event;
          if (even && odd) sum(*even, *odd);
        }
      });
  local_and_on_workers(
      "union_with", [](const auto& s) { return s.filter(kIsEven).union_with(s.filter(kIsOdd)); }, take_all);
  on_workers(
      "union_with: without a filter", [](const auto& s) { return s.union_with(s.map(compute_event)).gather(); },
      [](Events events, Checksum& sum) {
        for (const Event& event : events) sum(event, compute_event(event));
      });
  local_and_on_workers(
      "look_up",
      [](const auto& s) { return s.look_up(from_iterable(table_of_users())).by(&Event::user, &Event::user); },
      [](Events events, Checksum& sum) {
        std::unordered_map<std::string, Event> table;
        for (const Event& each : table_of_users()) table[each.user] = each;
        for (const Event& event : events) {
          sum(event);
          if (const auto found = table.find(event.user); found != table.end()) sum(found->second);
        }
      });
  timed_by("exchange", "exchange.sh");
  timed_by("table, parse_avro, parse_change", "schemas.sh");
}

// One event in a hundred fails.
void add_policies() {
  local(
      "on_error: skip", [](const auto& s) { return s.map(kRarelyFails).on_error(ErrorPolicy::skip()); },
      take_unless_failed);
  on_workers(
      "on_error: skip", [](const auto& s) { return s.map(kRarelyFails).gather().on_error(ErrorPolicy::skip()); },
      take_unless_failed);
  local(
      "on_error: dead_letter",
      [](const auto& s) {
        const Stream<Failure> errors;
        errors.sink([](const Failure&) {});
        return s.map(kRarelyFails).on_error(ErrorPolicy::dead_letter(errors));
      },
      take_unless_failed);
  on_workers(
      "with: retries", [](const auto& s) { return s.with({.retries = 3}).gather(); }, take_all);
  on_workers(
      "with: timeout", [](const auto& s) { return s.with({.timeout = 1h}).gather(); }, take_all);
  on_workers(
      "with: threads", [](const auto& s) { return s.with({.threads = 1}).gather(); }, take_all);
}

}  // namespace

void add_simple_nodes() {
  add_single_elements();
  add_running_values();
  add_joins();
  add_policies();
}

}  // namespace penstock::bench
