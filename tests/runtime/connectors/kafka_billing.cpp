// kafka_billing BROKERS FOLDER: sums the topic "orders" for each account, and writes the balances into the topic
// "balances". An order is a number, whose last digit is its account. The state file is in FOLDER.
#include <chrono>
#include <filesystem>
#include <string>
#include <utility>

#include "penstock/connectors/from_kafka.hpp"
#include "penstock/connectors/to_kafka.hpp"
#include "penstock/persist.hpp"
#include "penstock/run.hpp"
#include "penstock/runtime.hpp"

using namespace std::chrono_literals;
using penstock::from_kafka;
using penstock::to_kafka;

namespace {

struct Order {
  std::string account;
  long amount;
};

Order parse(const penstock::KafkaMessage& message) {
  return {std::string(1, message.value.back()), std::stol(message.value)};
}
long add(long balance, const Order& order) { return balance + order.amount; }
std::string to_text(const std::pair<std::string, long>& balance) {
  return balance.first + " " + std::to_string(balance.second);
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  const std::string b = argv[1];
  std::filesystem::current_path(argv[2]);

  auto in = from_kafka({"orders"}, {.brokers = b, .group = "billing"}).named("in");
  in.map(parse)
      .keyed_accumulate(&Order::account, add, 0L)
      .named("balances")
      .map(to_text)
      .pipe(to_kafka("balances", {.brokers = b}));
  in.persist("billing.db", {.every = 1s});
  return run(in);
}
