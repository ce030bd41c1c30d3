#include "scheduler/core/resources.hpp"

#include <algorithm>
#include <array>
#include <optional>

namespace penstock::scheduler {
namespace {

std::string amount_in_words(std::int64_t thousandths) {
  constexpr std::array<const char*, 5> kUnits{"", "KiB", "MiB", "GiB", "TiB"};
  std::size_t unit = 0;
  while (thousandths >= 1024 * 1000 && thousandths % 1024 == 0 && unit + 1 < kUnits.size()) {
    thousandths /= 1024;
    ++unit;
  }
  std::string text = std::to_string(thousandths / 1000);
  if (thousandths % 1000 != 0) {
    text += '.' + std::to_string(1000 + thousandths % 1000).substr(1);
    text.erase(text.find_last_not_of('0') + 1);
  }
  return text + kUnits[unit];
}

// A fraction goes to the fullest unit that has room, so that whole units stay free.
std::optional<Resources> choose_units(const Resources& free, std::int64_t amount) {
  using proto_resources::kWhole;
  Resources chosen;
  for (auto unit = free.begin(); unit != free.end() && amount >= kWhole; ++unit) {
    if (unit->second < kWhole) continue;
    chosen.emplace(unit->first, kWhole);
    amount -= kWhole;
  }
  if (amount == 0) return chosen;
  const Resources::value_type* fullest = nullptr;
  for (const auto& unit : free) {
    if (unit.second < amount || chosen.contains(unit.first)) continue;
    if (fullest == nullptr || unit.second < fullest->second) fullest = &unit;
  }
  if (fullest == nullptr) return std::nullopt;
  chosen.emplace(fullest->first, amount);
  return chosen;
}

Resources limited_to(const Resources& all, const Resources& some) {
  Resources limited;
  for (const auto& [name, amount] : some) {
    if (const auto had = all.find(name); had != all.end() && amount > 0) limited[name] = std::min(amount, had->second);
  }
  return limited;
}

}  // namespace

bool Stock::can_give(const Resources& needed) const {
  return covers(free, needed) && std::ranges::all_of(free_units, [&](const auto& resource) {
           const auto need = needed.find(resource.first);
           return need == needed.end() || choose_units(resource.second, need->second).has_value();
         });
}

AllocationPtr Stock::give(const Resources& needed) {
  if (needed.empty()) return nullptr;
  Allocation given{needed};
  for (const auto& [name, amount] : needed) {
    const auto units = free_units.find(name);
    if (units != free_units.end()) given.units[name] = choose_units(units->second, amount).value_or(Resources());
  }
  take(given);
  return std::make_shared<const Allocation>(std::move(given));
}

Allocation Stock::limited(const Allocation& reported) const {
  Allocation known{limited_to(all, reported.amounts)};
  for (const auto& [name, units] : reported.units) {
    if (const auto had = all_units.find(name); had != all_units.end())
      known.units[name] = limited_to(had->second, units);
  }
  return known;
}

void Stock::take(const Allocation& some) {
  subtract(free, some.amounts);
  for (const auto& [name, units] : some.units) subtract(free_units[name], units);
}

void Stock::put_back(const Allocation& some) {
  add(free, some.amounts);
  for (const auto& [name, units] : some.units) add(free_units[name], units);
}

void Stock::release(AllocationPtr& held) {
  if (held == nullptr) return;
  put_back(*held);
  held = nullptr;
}

bool covers(const Resources& had, const Resources& needed) {
  return std::all_of(needed.begin(), needed.end(), [&](const auto& need) {
    const auto found = had.find(need.first);
    return found != had.end() && found->second >= need.second;
  });
}

void add(Resources& to, const Resources& some) {
  for (const auto& [name, amount] : some) to[name] += amount;
}

void subtract(Resources& from, const Resources& some) {
  for (const auto& [name, amount] : some) from[name] -= amount;
}

std::string in_words(const Resources& resources) {
  if (resources.empty()) return "none";
  std::string text;
  for (const auto& [name, amount] : resources) {
    text += (text.empty() ? "" : ", ") + name + "=" + amount_in_words(amount);
  }
  return text;
}

}  // namespace penstock::scheduler
