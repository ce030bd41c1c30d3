// The structs that the tests of Parquet read and write.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace parquet_rows {

enum class State : std::uint8_t { kOpen, kPartlyPaid };

struct Item {
  std::string name;
  std::optional<double> price;
};

struct Everything {
  bool flag = false;
  char letter = 'a';
  std::int8_t tiny = 0;
  std::uint16_t port = 0;
  std::int64_t id = 0;
  std::uint64_t huge = 0;
  float ratio = 0;
  std::string text;
  State state = State::kOpen;
  std::chrono::milliseconds wait{};
  std::chrono::sys_seconds second;
  std::chrono::sys_time<std::chrono::microseconds> micro;
  std::chrono::year_month_day date{};
  std::optional<bool> maybe;
  std::optional<Item> best;
  std::vector<Item> items;
  std::optional<std::vector<std::vector<std::optional<int>>>> grid;
  std::array<double, 2> point{};
  std::map<std::string, Item> by_name;
  std::pair<int, std::string> both;
};

struct Sale {
  std::int64_t id = 0;
  std::chrono::sys_days day;
  std::optional<std::string> shop;
};

}  // namespace parquet_rows
