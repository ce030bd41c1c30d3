// Compares parse_avro() with Avro C, and tables with a loop on hash maps. schemas.sh runs it.
#include <avro.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <functional>
#include <map>
#include <optional>
#include <penstock/schemas.hpp>
#include <penstock/virtual_loop.hpp>
#include <random>
#include <stdexcept>
#include <string>
#include <typeinfo>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "runtime/connectors/schemas/avro/writer.hpp"

namespace schemas_bench {

using Money = penstock::Decimal<2>;
using penstock::Change;

struct Order {
  long id = 0;
  long customer_id = 0;
  Money amount = {};
  std::string status = {};
};
struct Customer {
  long id = 0;
  std::string region = {};
};
struct Origin {
  std::string connector;
  std::string db;
  std::string table;
  long ts_ms = 0;
  std::optional<long> lsn;
};
// The writer's event has more fields than the reader wants.
struct WrittenEvent {
  std::optional<Order> before;
  std::optional<Order> after;
  Origin source;
  std::string op;
  std::optional<long> ts_ms;
};
struct Event {
  std::optional<Order> after;
  std::string op;
};

namespace {

using Side = std::function<long()>;  // It returns a checksum.

// Runs all sides in turns, and returns the median CPU time of each in nanoseconds for each element.
std::vector<double> medians(const std::vector<Side>& sides, std::size_t elements) {
  constexpr std::size_t kRounds = 5;
  std::vector<std::vector<double>> times(sides.size());
  std::optional<long> expected;
  for (std::size_t i = 0; i < kRounds * sides.size(); ++i) {
    const std::clock_t start = std::clock();
    const long checksum = sides[i % sides.size()]();
    times[i % sides.size()].push_back(static_cast<double>(std::clock() - start) * 1e9 / CLOCKS_PER_SEC);
    if (checksum != expected.value_or(checksum)) throw std::runtime_error("the checksums differ");
    expected = checksum;
  }
  std::vector<double> result;
  for (std::vector<double>& all : times) {
    std::ranges::sort(all);
    result.push_back(all[kRounds / 2] / static_cast<double>(elements));
  }
  return result;
}

Order random_order(std::mt19937_64& random, long orders) {
  const auto pick = [&random](long count) { return static_cast<long>(random() % static_cast<std::uint64_t>(count)); };
  return {pick(orders), pick(orders / 20), Money::from_units(pick(100'000)), pick(8) == 0 ? "cancelled" : "paid"};
}

long checksum_of(const Order& order) {
  return order.id + order.customer_id + order.amount.units() + std::ssize(order.status);
}

// It reuses its value and its reader, and takes the fields by index.
long read_with_avro_c(const std::string& schema_text, const std::vector<penstock::KafkaMessage>& messages) {
  avro_schema_t schema = nullptr;
  if (avro_schema_from_json_length(schema_text.data(), schema_text.size(), &schema) != 0)
    throw std::runtime_error(avro_strerror());
  avro_value_iface_t* const type = avro_generic_class_from_schema(schema);
  avro_value_t event;
  avro_generic_value_new(type, &event);
  avro_reader_t reader = avro_reader_memory(nullptr, 0);
  const auto field = [](const avro_value_t& record, std::size_t index) {
    avro_value_t value;
    record.iface->get_by_index(record.iface, record.self, index, &value, nullptr);
    return value;
  };
  long checksum = 0;
  for (const penstock::KafkaMessage& message : messages) {
    avro_reader_memory_set_source(reader, message.value.data() + 5, std::ssize(message.value) - 5);
    if (avro_value_read(reader, &event) != 0) throw std::runtime_error(avro_strerror());
    const avro_value_t after = field(event, 1);
    avro_value_t row;
    after.iface->get_current_branch(after.iface, after.self, &row);
    const std::array parts{field(row, 0), field(row, 1), field(row, 2), field(row, 3)};
    Order order;
    parts[0].iface->get_long(parts[0].iface, parts[0].self, &order.id);
    parts[1].iface->get_long(parts[1].iface, parts[1].self, &order.customer_id);
    const void* bytes = nullptr;
    std::size_t size = 0;
    parts[2].iface->get_bytes(parts[2].iface, parts[2].self, &bytes, &size);
    long units = 0;
    for (std::size_t i = 0; i < size; ++i) units = units * 256 + static_cast<const unsigned char*>(bytes)[i];
    order.amount = Money::from_units(units);
    const char* status = nullptr;
    parts[3].iface->get_string(parts[3].iface, parts[3].self, &status, &size);
    order.status.assign(status, size - 1);
    checksum += checksum_of(order);
  }
  avro_reader_free(reader);
  avro_value_decref(&event);
  avro_value_iface_decref(type);
  avro_schema_decref(schema);
  return checksum;
}

void compare_decoders(const penstock::Registry& registry) {
  namespace detail = penstock::detail;
  std::mt19937_64 random(1);  // NOLINT(bugprone-random-generator-seed): each run has the same input
  std::vector<penstock::KafkaMessage> messages(300'000);
  const penstock::RegistrySubject subject = registry.subject("orders-value");
  for (long time = 1'800'000'000'000; penstock::KafkaMessage & message : messages) {
    ++time;
    const WrittenEvent event{
        {}, random_order(random, 1'000'000), {"postgresql", "shop", "orders", time, time}, "u", time};
    message.value = penstock::to_avro(event, subject);
  }
  const std::string schema = penstock::schemas::avro_schema_of(
      detail::shape_of<WrittenEvent, detail::ShapeUse::kWriteNames>(), typeid(WrittenEvent));
  const auto sum_of = [&messages](const auto& read) {
    long checksum = 0;
    for (const penstock::KafkaMessage& message : messages) checksum += checksum_of(read(message));
    return checksum;
  };
  const auto as_struct = [&](const auto& message) {
    return penstock::parse_avro<Event>(message, registry).after.value();
  };
  const auto as_change = [&](const auto& message) { return penstock::parse_change<Order>(message, registry).row; };
  const auto ns = medians({[&] { return read_with_avro_c(schema, messages); }, [&] { return sum_of(as_struct); },
                           [&] { return sum_of(as_change); }},
                          messages.size());
  std::printf("Avro C %.0f ns, parse_avro() %.0f ns (%.2f), parse_change() %.0f ns (%.2f)\n", ns[0], ns[1],
              ns[1] / ns[0], ns[2], ns[2] / ns[0]);
}

// One change in fifty is that of a customer, who has twenty orders.
struct Changes {
  static constexpr std::size_t kOrdersPerCustomerChange = 50;
  static constexpr std::size_t kBurst = 10'000;

  explicit Changes(long rows) {
    std::mt19937_64 random(2);  // NOLINT(bugprone-random-generator-seed): each run has the same input
    while (std::ssize(orders) < 10 * rows) {
      const Order order = random_order(random, rows);
      if (orders.size() % kOrdersPerCustomerChange == 0) {
        const Customer customer{order.customer_id, "region " + std::to_string(random() % 8)};
        customers.push_back(random() % 10 == 0 ? Change<Customer>::deletion(customer)
                                               : Change<Customer>::upsert(customer));
      }
      orders.push_back(random() % 10 == 0 ? Change<Order>::deletion(order) : Change<Order>::upsert(order));
    }
  }
  void replay(const auto& take_order, const auto& take_customer, const auto& end_burst) const {
    for (std::size_t i = 0; i < orders.size(); ++i) {
      if (i % kOrdersPerCustomerChange == 0) take_customer(customers[i / kOrdersPerCustomerChange]);
      take_order(orders[i]);
      if ((i + 1) % kBurst == 0) end_burst();
    }
  }

  std::vector<Change<Order>> orders;
  std::vector<Change<Customer>> customers;
};

long with_tables(const Changes& changes) {
  using Sale = std::pair<Order, Customer>;
  penstock::VirtualLoop loop;
  const penstock::Stream<Change<Order>> orders(loop);
  const penstock::Stream<Change<Customer>> customers(loop);
  std::map<std::string, long> revenue;
  orders.table(&Order::id)
      .filter([](const Order& order) { return order.status != "cancelled"; })
      .join(customers.table(&Customer::id), &Order::customer_id)
      .by([](const Sale& sale) { return sale.second.region; })
      .sum([](const Sale& sale) { return sale.first.amount; })
      .sink([&revenue](const auto& total) {
        revenue[total.row.key] = total.is_deletion() ? 0 : total.row.value.units();
      });
  long checksum = 0;
  changes.replay([&](const auto& change) { orders.emit(change); }, [&](const auto& change) { customers.emit(change); },
                 [&] {
                   orders.drain();
                   for (const auto& [region, cents] : revenue) checksum += cents * region.back();
                 });
  return checksum;
}

long by_hand(const Changes& changes) {
  std::unordered_map<long, Order> orders;
  std::unordered_map<long, Customer> customers;
  std::unordered_map<long, std::unordered_set<long>> orders_of;
  std::unordered_map<std::string, long> revenue;
  const auto count = [&](const Order& order, long sign) {
    const auto customer = customers.find(order.customer_id);
    if (customer != customers.end() && order.status != "cancelled")
      revenue[customer->second.region] += sign * order.amount.units();
  };
  const auto take_order = [&](const Change<Order>& change) {
    if (const auto old = orders.find(change.row.id); old != orders.end()) {
      count(old->second, -1);
      orders_of[old->second.customer_id].erase(change.row.id);
      if (change.is_deletion()) orders.erase(old);
    }
    if (change.is_deletion()) return;
    count(orders[change.row.id] = change.row, 1);
    orders_of[change.row.customer_id].insert(change.row.id);
  };
  const auto take_customer = [&](const Change<Customer>& change) {
    for (const long id : orders_of[change.row.id]) count(orders[id], -1);
    customers.erase(change.row.id);
    if (!change.is_deletion()) customers[change.row.id] = change.row;
    for (const long id : orders_of[change.row.id]) count(orders[id], 1);
  };
  long checksum = 0;
  changes.replay(take_order, take_customer, [&] {
    for (const auto& [region, cents] : revenue) checksum += cents * region.back();
  });
  return checksum;
}

void compare_tables() {
  for (const long rows : {2'000, 20'000, 200'000}) {
    const Changes changes(rows);
    const auto ns = medians({[&] { return by_hand(changes); }, [&] { return with_tables(changes); }},
                            changes.orders.size() + changes.customers.size());
    std::printf("%ld rows: by hand %.0f ns, tables %.0f ns (%.2f)\n", rows, ns[0], ns[1], ns[1] / ns[0]);
  }
}

}  // namespace
}  // namespace schemas_bench

int main(int argc, char** argv) try {
  if (argc != 2) throw std::runtime_error("usage: schemas_bench URL_OF_A_REGISTRY");
  schemas_bench::compare_decoders(penstock::Registry(argv[1]));
  schemas_bench::compare_tables();
} catch (const std::exception& error) {
  std::fprintf(stderr, "%s\n", error.what());
  return 1;
}
