// The queries of the Nexmark benchmark. answers.sql has the right result of each.
#include <optional>
#include <unordered_map>

#include "harness.hpp"

namespace {

int rank_of(const Bid& bid) { return bid.price < 10'000 ? 1 : bid.price < 1'000'000 ? 2 : 3; }
auto merit_of(const Bid& bid) { return std::tuple(bid.price, -number(bid.time), -bid.bidder); }
Check bid_row(const Bid& b) { return row(b.auction, b.bidder, b.price, b.time); }

// q0: all bids.
Rows q0(const Events& events) {
  return only<Bid>(events).map([](const Bid& b) { return row(b.auction, b.bidder, b.price, b.time, b.extra); });
}

// q1: prices in another currency.
Rows q1(const Events& events) {
  return only<Bid>(events).map(
      [](const Bid& b) { return row(b.auction, b.bidder, b.price * 908 / 1000, b.time, b.extra); });
}

// q2: the bids of some auctions.
Rows q2(const Events& events) {
  return only<Bid>(events).filter([](const Bid& b) { return b.auction % 123 == 0; }).map([](const Bid& b) {
    return row(b.auction, b.price);
  });
}

// q3: who sells in category 10, in three states? A join needs bounds of time, so these are a day.
Rows q3(const Events& events) {
  const auto local = only<Person>(events).filter(
      [](const Person& p) { return p.state == "OR" || p.state == "ID" || p.state == "CA"; });
  return only<Auction>(events)
      .filter([](const Auction& a) { return a.category == 10; })
      .interval_join(local, -24h, 24h)
      .by(&Auction::seller, &Person::id)
      .named("join")
      .starmap([](const Auction& a, const Person& p) { return row(p.name, p.city, p.id, a.id); });
}

// q9: the winning bid of each auction. No window ends at a time that an element names, so a session stands in.
using Sale = std::pair<Auction, Bid>;
auto valid_bids(const Events& events) {
  const auto auctions = only<Auction>(events);
  return auctions.interval_join(only<Bid>(events), 0s, generate.longest_auction())
      .by(&Auction::id, &Bid::auction)
      .named("join")
      .filter([](const Sale& sale) { return sale.second.time <= sale.first.expires; })
      .session(generate.longest_auction() + 1ms);
}
Check sale_row(const Auction& a, const Bid& b) { return row(a.id, a.extra, b.bidder, b.price, b.time); }
Rows q9(const Events& events) {
  return valid_bids(events)
      .by([](const Sale& sale) { return sale.first.id; })
      .max_by([](const Sale& sale) { return merit_of(sale.second); })
      .named("best")
      .map([](const auto& w) { return sale_row(w.value.first, w.value.second); });
}

// q9-process: the same with a timer at the end of each auction.
struct Open {
  std::optional<Auction> auction;
  std::optional<Bid> best;
};
Rows q9_process(const Events& events) {
  return events.filter([](const Event& e) { return !std::holds_alternative<Person>(e); })
      .keyed_process<Check>(
          [](const Event& e) {
            return std::holds_alternative<Bid>(e) ? std::get<Bid>(e).auction : std::get<Auction>(e).id;
          },
          Open(),
          [](Open& open, const Event& event, auto& context) {
            if (const auto* auction = std::get_if<Auction>(&event)) {
              open.auction = *auction;
              context.cancel_timers();
              return context.wake_at(auction->expires + 1ms);
            }
            if (!open.auction) context.wake_at(context.time() + 1ms);  // the auction may follow with the same time
            if (const Bid& bid = std::get<Bid>(event); !open.best || merit_of(bid) > merit_of(*open.best))
              open.best = bid;
          },
          [](Open& open, auto& context) {
            if (open.auction && open.best) context.emit(sale_row(*open.auction, *open.best));
            context.forget();
          })
      .named("open");
}

// q4: the mean of the winning prices in each category. It uses valid_bids() of q9.
auto winning_prices(const Events& events, long Auction::*group) {
  return valid_bids(events)
      .by([group](const Sale& sale) { return std::pair(sale.first.id, sale.first.*group); })
      .max([](const Sale& sale) { return sale.second.price; })
      .named("best")
      .map([](const auto& w) { return std::pair(w.key.second, w.value); });
}
using Price = std::pair<long, long>;
Rows q4(const Events& events) {
  return winning_prices(events, &Auction::category)
      .tumbling(24h)
      .by(&Price::first)
      .aggregate_all(of_window.count(), of_window.sum(&Price::second))
      .named("mean")
      .map([](const auto& w) { return row(w.key, std::get<1>(w.value) / static_cast<long>(std::get<0>(w.value))); });
}

// q6: the sum of the last ten winning prices of each seller. It uses winning_prices() of q4.
Rows q6(const Events& events) {
  return winning_prices(events, &Auction::seller)
      .window(10)
      .by(&Price::first)
      .sum(&Price::second)
      .named("ten")
      .starmap([](long seller, long sum) { return row(seller, sum); });
}

// q5: the auctions with the most bids in the last 10 s, every 2 s. Unlike top(1), Highest keeps all that are equal.
template <class T, auto kScore>
struct Highest {
  std::vector<T> of(const T& one) const { return {one}; }
  void add(std::vector<T>& all, const T& one) const {
    if (all[0].*kScore < one.*kScore) all.clear();
    if (all.empty() || all[0].*kScore == one.*kScore) all.push_back(one);
  }
  std::vector<T> combine(std::vector<T> older, const std::vector<T>& newer) const {
    if (older[0].*kScore < newer[0].*kScore) return newer;
    if (older[0].*kScore == newer[0].*kScore) older.insert(older.end(), newer.begin(), newer.end());
    return older;
  }
  std::vector<T> result(const std::vector<T>& all) const { return all; }
};
Rows q5(const Events& events) {
  using Count = penstock::KeyedWindowResult<long, std::size_t>;
  return only<Bid>(events)
      .hopping(10s, 2s)
      .by(&Bid::auction)
      .count()
      .named("counts")
      .tumbling(2s)
      .aggregate(Highest<Count, &Count::value>())
      .named("hottest")
      .map([](const auto& w) { return w.value; })
      .flatten()
      .map([](const Count& c) { return row(c.end, c.key, c.value); });
}

// q7: the highest bids of every 10 s. It uses Highest of q5.
Rows q7(const Events& events) {
  return only<Bid>(events)
      .tumbling(10s)
      .aggregate(Highest<Bid, &Bid::price>())
      .named("highest")
      .map([](const auto& w) { return w.value; })
      .flatten()
      .map(bid_row);
}

// q7-join: the same as a join of the bids with their maximum, as the benchmark writes it.
Rows q7_join(const Events& events) {
  const auto bids = only<Bid>(events);
  return bids.tumbling(10s)
      .max(&Bid::price)
      .named("max")
      .interval_join(bids, 1ns - 10s, 0s)
      .by([](const auto& w) { return w.value; }, &Bid::price)
      .named("join")
      .pluck<1>()
      .map(bid_row);
}

// q8: the persons who open an auction in the same 10 s in which they register.
Rows q8(const Events& events) {
  const auto sellers = only<Auction>(events).tumbling(10s).by(&Auction::seller).count().named("sellers");
  const auto key = [](const auto& w) { return w.key; };
  return only<Person>(events)
      .tumbling(10s)
      .by(&Person::id)
      .max(&Person::name)
      .named("persons")
      .interval_join(sellers, 0s, 0s)
      .by(key, key)
      .named("join")
      .starmap([](const auto& person, const auto&) { return row(person.key, person.value, person.start); });
}

// q11: the number of bids in each session of a bidder.
Rows q11(const Events& events) {
  return only<Bid>(events).session(10s).by(&Bid::bidder).count().named("sessions").map([](const auto& w) {
    return row(w.key, w.value, w.start, w.end);
  });
}

// q13: bids with a value from a fixed table.
Rows q13(const Events& events) {
  std::unordered_map<long, std::string> table;
  for (long key = 0; key < 10'000; ++key) table[key] = std::to_string(key);
  return only<Bid>(events).map(
      [table](const Bid& b) { return row(b.auction, b.bidder, b.price, b.time, table.at(b.auction % 10'000)); });
}

// q15: the numbers of bids, distinct bidders and distinct auctions of each day, in all and in three ranks of price.
template <class Windows>
Rows distinct_in(const Windows& days) {
  const auto bids = [](int rank) { return of_window.sum([rank](const Bid& b) { return rank_of(b) == rank ? 1 : 0; }); };
  const auto distinct = [](long Bid::*id, int rank) {
    return of_window.count_distinct([id, rank](const Bid& b) { return rank_of(b) == rank ? b.*id : -1; });
  };
  return days
      .aggregate_all(of_window.count(), bids(1), bids(2), bids(3), of_window.count_distinct(&Bid::bidder),
                     distinct(&Bid::bidder, 1), distinct(&Bid::bidder, 2), distinct(&Bid::bidder, 3),
                     of_window.count_distinct(&Bid::auction), distinct(&Bid::auction, 1), distinct(&Bid::auction, 2),
                     distinct(&Bid::auction, 3))
      .named("distinct")
      .map([](const auto& w) {
        const auto& [all, n1, n2, n3, bidders, b1, b2, b3, auctions, a1, a2, a3] = w.value;
        // The bids of other ranks have counted as one value.
        const auto in = [all = static_cast<long>(all)](long own, std::size_t ids) {
          return static_cast<long>(ids) - (own < all ? 1 : 0);
        };
        return row(all, n1, n2, n3, bidders, in(n1, b1), in(n2, b2), in(n3, b3), auctions, in(n1, a1), in(n2, a2),
                   in(n3, a3));
      });
}
Rows q15(const Events& events) { return distinct_in(only<Bid>(events).tumbling(24h)); }

// q15-window: only the distinct bidders of each day.
Rows q15_window(const Events& events) {
  return only<Bid>(events).tumbling(24h).count_distinct(&Bid::bidder).named("distinct").map([](const auto& w) {
    return row(w.start, w.value);
  });
}

// q16: q15 for each channel.
Rows q16(const Events& events) { return distinct_in(only<Bid>(events).tumbling(24h).by(&Bid::channel)); }

// q17: figures of each auction and day, every 10 s. Each row replaces the one before.
Rows q17(const Events& events) {
  const auto in_rank = [](int rank) {
    return of_window.sum([rank](const Bid& b) { return rank_of(b) == rank ? 1 : 0; });
  };
  const auto replace = [](const std::pair<Check, Check>& last, const auto& w) {
    const Check now = std::apply([&](auto... figures) { return row(w.key, figures...); }, w.value);
    return std::pair(now, now - last.first);
  };
  return only<Bid>(events)
      .tumbling(24h, {.early_every = 10s})
      .by(&Bid::auction)
      .aggregate_all(of_window.count(), in_rank(1), in_rank(2), in_rank(3), of_window.min(&Bid::price),
                     of_window.max(&Bid::price), of_window.sum(&Bid::price))
      .named("days")
      .keyed_accumulate([](const auto& w) { return w.key; }, replace, std::pair<Check, Check>())
      .named("rows")
      .map([](const auto& change) { return change.second.second; });
}

// q18: the last bid of each bidder in each auction.
Rows q18(const Events& events) {
  return only<Bid>(events)
      .tumbling(24h)
      .by([](const Bid& b) { return std::pair(b.bidder, b.auction); })
      .max_by([](const Bid& b) { return std::pair(b.time, b.price); })
      .named("last")
      .map([](const auto& w) { return bid_row(w.value); });
}

// q19: the ten highest bids of each auction.
Rows q19(const Events& events) {
  return only<Bid>(events)
      .tumbling(24h)
      .by(&Bid::auction)
      .top(10, merit_of)
      .named("top")
      .map([](const auto& w) { return w.value; })
      .flatten()
      .map(bid_row);
}

// q20: bids with their auctions in category 10. The bounds are a day, as in q3.
Rows q20(const Events& events) {
  const auto auctions = only<Auction>(events).filter([](const Auction& a) { return a.category == 10; });
  return auctions.interval_join(only<Bid>(events), -24h, 24h)
      .by(&Auction::id, &Bid::auction)
      .named("join")
      .starmap(sale_row);
}

}  // namespace

int main(int count, char** words) {
  return run_query(count, words, {{"q0", q0},           {"q1", q1},   {"q2", q2},   {"q3", q3},
                                  {"q4", q4},           {"q5", q5},   {"q6", q6},   {"q7", q7},
                                  {"q7-join", q7_join}, {"q8", q8},   {"q9", q9},   {"q9-process", q9_process},
                                  {"q11", q11},         {"q13", q13}, {"q15", q15}, {"q15-window", q15_window},
                                  {"q16", q16},         {"q17", q17}, {"q18", q18}, {"q19", q19},
                                  {"q20", q20}});
}
