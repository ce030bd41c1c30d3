// The events of an auction site, as in the Nexmark benchmark. Event n depends only on n, the seed and the rate.
//
// Of 50 events, 1 is a person, 3 are auctions and 46 are bids. Half of the bids go to one hot auction, and the others to the
// last 100. Three quarters of the bidders and sellers are hot. An event is up to 500 places out of order.
#pragma once

#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <fstream>
#include <string>
#include <variant>

using Millis = std::chrono::milliseconds;
using Time = std::chrono::sys_time<Millis>;

struct Person {
  long id;
  std::string name, city, state, extra;
  Time time;
};
struct Auction {
  long id, seller, category;
  std::string item, extra;
  Time time, expires;
};
struct Bid {
  long auction, bidder, price;
  std::string channel, url, extra;
  Time time;
};
using Event = std::variant<Person, Auction, Bid>;

struct Generator {
  std::uint64_t seed;
  long rate;  // events in one second of event time

  Millis longest_auction() const { return Millis(3'400'000 / rate + 1); }

  Event operator()(long n) const {
    std::uint64_t state = seed * 0x51ed270b7f4a7c15 + static_cast<std::uint64_t>(n) * 0x2545f4914f6cdd1d;
    const auto below = [&](long limit) {
      state = (state ^ state >> 31) * 0xd6e8feb86659fd93 + 0x632be59bd9b4e019;
      state = (state ^ state >> 29) * 0xd6e8feb86659fd93;
      return static_cast<long>((state >> 32) * static_cast<std::uint64_t>(limit) >> 32);
    };
    const auto text = [&](long least, long spread) {
      static const std::string letters = [] {
        std::string all;
        for (unsigned i = 0; i < 2048; ++i) all += static_cast<char>('a' + (i * i / 7 + i * 11) % 26);
        return all;
      }();
      const long from = below(1024);
      return letters.substr(from, least + below(spread));
    };
    // One of the last `many` ids, or of the next 10.
    const auto recent = [&](long newest, long many) {
      const long oldest = std::max(0L, newest - many);
      return oldest + below(newest + 10 - oldest);
    };
    const long round = n / 50, place = n % 50;
    const Time time(Millis(1'767'225'600'000 + (n + below(500)) * 1000 / rate));
    if (place == 0) {
      static const char* const kStates[] = {"AZ", "CA", "ID", "OR", "WA", "WY"};
      return Person{round, text(8, 8), text(5, 8), kStates[below(6)], text(140, 40), time};
    }
    if (place <= 3) {
      const long seller = below(4) > 0 ? round / 100 * 100 : recent(round, 1000);
      return Auction{round * 3 + place - 1,
                     seller,
                     10 + below(5),
                     text(10, 10),
                     text(400, 80),
                     time,
                     time + Millis(1 + below(longest_auction().count()))};
    }
    static const long kScales[] = {1, 10, 100, 1'000, 10'000, 100'000};
    static const char* const kHotChannels[] = {"north", "south", "east", "west"};
    const long newest = round * 3 + 2;
    const long auction = below(2) > 0 ? newest / 100 * 100 : recent(newest, 100);
    const long bidder = below(4) > 0 ? round / 100 * 100 + 1 : recent(round, 1000);
    const long scale = kScales[below(6)];
    const long price = 100 * scale + below(900 * scale);
    std::string channel = below(2) > 0 ? kHotChannels[below(4)] : "channel-" + std::to_string(below(10'000));
    return Bid{auction, bidder, price, std::move(channel), text(35, 10), text(16, 10), time};
  }
};

// The number of rows of a result, and a sum that does not depend on their order. answers.py computes the same.
struct Check {
  long rows = 0, sum = 0;
  friend Check operator+(Check a, Check b) { return {a.rows + b.rows, a.sum + b.sum}; }
  friend Check operator-(Check a, Check b) { return {a.rows - b.rows, a.sum - b.sum}; }
};
inline long number(long value) { return value; }
inline long number(const std::string& text) { return static_cast<long>(text.size()); }
template <class Unit>
long number(std::chrono::sys_time<Unit> time) {
  return std::chrono::floor<Millis>(time).time_since_epoch().count();
}
Check row(const auto&... columns) {
  long mixed = 0, weight = 1;
  ((mixed += number(columns) * (weight += 106)), ...);
  mixed %= 2'147'483'647;
  return {1, mixed * mixed % 2'147'483'647};
}

inline double cpu_seconds(int who = RUSAGE_SELF) {
  rusage used{};
  getrusage(who, &used);
  return used.ru_utime.tv_sec + used.ru_stime.tv_sec + (used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1e6;
}
// Prints the rows, their sum, the CPU seconds and the peak memory in MiB.
inline void print_result(Check check) {
  long kib = 0;
  std::ifstream status("/proc/self/status");
  for (std::string word; status >> word;)
    if (word == "VmHWM:") status >> kib;
  std::printf("%ld %ld %.4f %ld\n", check.rows, check.sum, cpu_seconds(), kib / 1024);
}
