// loops QUERY EVENTS SEED RATE: some of the queries as plain loops. They show how fast one thread can be.
// Like the streams, they emit results when the watermark passes, and free the state. They save nothing.
#include <absl/container/flat_hash_map.h>

#include <map>
#include <optional>
#include <vector>

#include "events.hpp"

namespace {

constexpr long kMaxDelay = 4000;
long events;
Generator generate;
Check check;

// Calls take(event) for each event, and close(watermark) once in each second of event time and at the end.
void each(auto take, auto close) {
  for (long n = 0, next = 0; n < events; ++n) {
    Event event = generate(n);
    const long time = std::visit([](const auto& any) { return number(any.time); }, event);
    take(event);
    if (time < next) continue;
    close(time - kMaxDelay);
    next = time + 1000;
  }
  close(INT64_MAX);
}
void each_bid(auto take, auto close) {
  each(
      [&](Event& event) {
        if (Bid* bid = std::get_if<Bid>(&event)) take(*bid);
      },
      close);
}

void q0() {
  each_bid([](const Bid& b) { check = check + row(b.auction, b.bidder, b.price, b.time, b.extra); }, [](long) {});
}

// Counts in slices of 2 s, and adds five slices for each window.
void q5() {
  using Counts = absl::flat_hash_map<long, long>;
  std::map<long, Counts> slices;
  long last = 0;  // the last slice of the last window that was emitted
  each_bid([&](const Bid& b) { ++slices[number(b.time) / 2000][b.auction]; },
           [&](long watermark) {
             while (!slices.empty()) {
               const long next = std::max(last + 1, slices.begin()->first);
               if ((next + 1) * 2000 > watermark) return;
               last = next;
               Counts all;
               long most = 0;
               for (auto slice = slices.begin(); slice != slices.end() && slice->first <= last; ++slice)
                 for (const auto& [auction, bids] : slice->second) most = std::max(most, all[auction] += bids);
               for (const auto& [auction, bids] : all)
                 if (bids == most) check = check + row((last + 1) * 2000, auction, bids);
               slices.erase(last - 4);
             }
           });
}

void q9() {
  struct Open {
    std::optional<Auction> auction;
    std::optional<Bid> best;
    std::vector<Bid> early;  // came before the auction
    long until = 0;
  };
  absl::flat_hash_map<long, Open> open;
  const auto offer = [](Open& o, Bid& b) {
    if (b.time < o.auction->time || b.time > o.auction->expires) return;
    if (!o.best || std::tuple(b.price, o.best->time, o.best->bidder) > std::tuple(o.best->price, b.time, b.bidder))
      o.best = std::move(b);
  };
  each(
      [&](Event& event) {
        if (Bid* b = std::get_if<Bid>(&event)) {
          Open& o = open[b->auction];
          o.until = std::max(o.until, number(b->time));
          if (o.auction) {
            offer(o, *b);
          } else {
            o.early.push_back(std::move(*b));
          }
        } else if (Auction* a = std::get_if<Auction>(&event)) {
          Open& o = open[a->id];
          o.until = std::max(o.until, number(a->expires));
          o.auction = std::move(*a);
          for (Bid& early : std::exchange(o.early, {})) offer(o, early);
        }
      },
      [&](long watermark) {
        absl::erase_if(open, [&](const auto& entry) {
          const Open& o = entry.second;
          if (o.until >= watermark) return false;
          if (o.best) check = check + row(entry.first, o.auction->extra, o.best->bidder, o.best->price, o.best->time);
          return true;
        });
      });
}

void q11() {
  constexpr long kGap = 10'000;
  struct Session {
    long start, end, bids;
  };
  absl::flat_hash_map<long, std::vector<Session>> bidders;
  each_bid(
      [&](const Bid& b) {
        auto& sessions = bidders[b.bidder];
        Session merged{number(b.time), number(b.time) + kGap, 1};
        std::erase_if(sessions, [&](const Session& s) {
          if (s.start >= merged.end || s.end <= merged.start) return false;
          merged = {std::min(s.start, merged.start), std::max(s.end, merged.end), s.bids + merged.bids};
          return true;
        });
        sessions.push_back(merged);
      },
      [&](long watermark) {
        for (auto entry = bidders.begin(); entry != bidders.end();) {
          std::erase_if(entry->second, [&](const Session& s) {
            if (s.end <= watermark) check = check + row(entry->first, s.bids, s.start, s.end);
            return s.end <= watermark;
          });
          if (entry->second.empty()) {
            bidders.erase(entry++);
          } else {
            ++entry;
          }
        }
      });
}

void q18() {
  absl::flat_hash_map<std::pair<long, long>, Bid> latest;
  const auto row_of = [](const Bid& b) { return row(b.auction, b.bidder, b.price, b.time); };
  each_bid(
      [&](Bid& b) {
        const auto [entry, is_new] = latest.try_emplace({b.bidder, b.auction});
        Bid& last = entry->second;
        if (!is_new && std::tie(b.time, b.price) <= std::tie(last.time, last.price)) return;
        check = check + row_of(b) - (is_new ? Check() : row_of(last));
        last = std::move(b);
      },
      [](long) {});
}

}  // namespace

int main(int count, char** words) {
  const std::map<std::string, void (*)()> loops = {{"q0", q0}, {"q5", q5}, {"q9", q9}, {"q11", q11}, {"q18", q18}};
  if (count != 5 || !loops.contains(words[1])) return 2;
  events = std::stol(words[2]);
  generate = {std::stoul(words[3]), std::stol(words[4])};
  loops.at(words[1])();
  print_result(check);
}
