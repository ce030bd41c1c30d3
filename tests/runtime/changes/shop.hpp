// A program with each kind of table, random changes for it, and a computation of its results from nothing.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <random>
#include <string>
#include <utility>

#include "penstock/table.hpp"

namespace penstock::table_tests {

using Money = Decimal<2>;

struct Order {
  long id = 0;
  std::optional<long> customer = {};
  Money amount = {};
  bool is_valid = true;
};
struct Customer {
  long id = 0;
  std::string region = {};
};
using Sale = std::pair<Order, Customer>;

inline std::string region_of(const Sale& sale) { return sale.second.region; }
inline Money amount_of(const Sale& sale) { return sale.first.amount; }
// The values differ so much in size that a sum with rounding would depend on the rows that have left.
inline double weight_of(const Sale& sale) { return sale.first.id % 7 == 0 ? 0x1p80 : 0.25; }
inline double expected_weight(long heavy, long light) {
  return static_cast<double>(heavy) * 0x1p80 + static_cast<double>(light) * 0.25;
}

// All rows of all results, each under the name of its table and its key.
using Results = std::map<std::string, std::string>;

// Applies the changes of a table to `results`. describe(row) returns a key and a text.
template <class K, class Row, class Describe>
void copy_to(Results& results, const std::string& name, const Table<K, Row>& table, Describe describe) {
  const auto apply = [&results, name, describe](const Change<Row>& change) {
    const auto [key, text] = describe(change.row);
    if (change.is_deletion()) {
      results.erase(name + " " + key);
    } else {
      results[name + " " + key] = text;
    }
  };
  table.sink(apply).named(name);
}

inline void build_shop(const Stream<Change<Order>>& order_changes, const Stream<Change<Customer>>& customer_changes,
                       Results& results) {
  const auto orders = order_changes.table(&Order::id).named("orders");
  const auto customers = customer_changes.table(&Customer::id).named("customers");
  const auto sales = orders.filter(&Order::is_valid).join(customers, &Order::customer);
  const auto regions = sales.by(region_of);
  const auto revenue = regions.sum(amount_of);
  const auto counts = regions.count();
  const auto as_text = [](const auto& total) { return std::pair(total.key, std::to_string(total.value)); };
  using Line = std::pair<std::string, std::string>;
  const auto line_of = [](const Sale& sale) { return Line(std::to_string(sale.first.id), sale.second.region); };
  copy_to(results, "sale", sales.map(line_of), [](const Line& line) { return line; });
  copy_to(results, "revenue", revenue, [](const auto& total) { return std::pair(total.key, total.value.to_string()); });
  copy_to(results, "count", counts, as_text);
  copy_to(results, "mean", regions.mean(amount_of), as_text);
  copy_to(results, "weight", regions.sum(weight_of), as_text);
  // A group of groups, and a join whose sides both change with one change of an order.
  const auto size_of = [](const KeyedTotal<std::string, std::size_t>& count) { return std::to_string(count.value); };
  copy_to(results, "regions of size", counts.by(size_of).count(), as_text);
  const auto both = revenue.join(counts, &KeyedTotal<std::string, Money>::key);
  copy_to(results, "both", both, [](const auto& pair) {
    return std::pair(pair.first.key, pair.first.value.to_string() + "/" + std::to_string(pair.second.value));
  });
}

// The database, which makes random changes.
class Database {
 public:
  explicit Database(std::uint64_t seed) : random_(seed), keys_(3 + static_cast<long>(seed % 40)) {}

  Change<Order> change_order() {
    const std::optional<long> customer = pick(10) == 0 ? std::nullopt : std::optional(pick(keys_ / 3 + 1));
    return apply(orders_, Order{pick(keys_), customer, Money::from_units(pick(5) * 101 - 202), pick(6) != 0});
  }
  Change<Customer> change_customer() {
    return apply(customers_, Customer{pick(keys_ / 3 + 1), std::string(1, static_cast<char>('a' + pick(4)))});
  }
  long pick(long count) { return static_cast<long>(random_() % static_cast<std::uint64_t>(count)); }

  Results recomputed() const {
    struct Region {
      Money revenue;
      long rows = 0;
      long heavy = 0;
    };
    Results results;
    std::map<std::string, Region> regions;
    for (const auto& [id, order] : orders_) {
      if (!order.is_valid || !order.customer || !customers_.contains(*order.customer)) continue;
      const std::string& name = customers_.at(*order.customer).region;
      results["sale " + std::to_string(id)] = name;
      regions[name].revenue += order.amount;
      regions[name].rows += 1;
      regions[name].heavy += id % 7 == 0 ? 1 : 0;
    }
    std::map<long, long> sizes;
    for (const auto& [name, region] : regions) {
      const auto cents = static_cast<double>(region.revenue.units());
      results["revenue " + name] = region.revenue.to_string();
      results["count " + name] = std::to_string(region.rows);
      results["mean " + name] = std::to_string(cents / static_cast<double>(100 * region.rows));
      results["weight " + name] = std::to_string(expected_weight(region.heavy, region.rows - region.heavy));
      results["both " + name] = region.revenue.to_string() + "/" + std::to_string(region.rows);
      results["regions of size " + std::to_string(region.rows)] = std::to_string(++sizes[region.rows]);
    }
    return results;
  }

 private:
  template <class Row>
  Change<Row> apply(std::map<long, Row>& rows, const Row& row) {
    if (pick(300) == 0) {
      rows.clear();
      return {.kind = ChangeKind::kTruncation};
    }
    if (pick(4) == 0) {
      rows.erase(row.id);
      return Change<Row>::deletion({.id = row.id});
    }
    return Change<Row>::upsert(rows[row.id] = row);
  }

  std::mt19937_64 random_;
  const long keys_;
  std::map<long, Order> orders_;
  std::map<long, Customer> customers_;
};

}  // namespace penstock::table_tests
