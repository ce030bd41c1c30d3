// The job in the screenshots of the manual, which pictures.py runs. Usage: shop SCHEDULER FOLDER
//
// It has three faults on purpose: check_fraud() is too slow, the receipt of one payment crashes, and another one hangs.
#include <algorithm>
#include <chrono>
#include <exception>
#include <filesystem>
#include <iostream>
#include <map>
#include <numeric>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "penstock/event_time.hpp"
#include "penstock/formats.hpp"
#include "penstock/penstock.hpp"
#include "penstock/persist.hpp"

using namespace std::chrono_literals;

struct Payment {
  std::chrono::sys_seconds time;
  std::string customer;
  std::string currency;
  long cents = 0;
};

std::size_t edit_distance(const std::string& one, const std::string& other) {
  std::vector<std::size_t> row(other.size() + 1);
  std::iota(row.begin(), row.end(), 0);
  for (const char letter : one) {
    std::size_t diagonal = row[0]++;
    for (std::size_t i = 1; i < row.size(); ++i) {
      const std::size_t replaced = diagonal + (letter == other[i - 1] ? 0 : 1);
      diagonal = std::exchange(row[i], std::min({row[i] + 1, row[i - 1] + 1, replaced}));
    }
  }
  return row.back();
}

bool is_on_blocklist(const std::string& customer) {
  for (int entry = 0; entry < 100; ++entry) {
    if (edit_distance(customer, "blocked buyer " + std::to_string(entry)) < 2) return true;
  }
  return false;
}

void ask_bank() { std::this_thread::sleep_for(2ms); }

Payment check_fraud(Payment payment) {
  if (is_on_blocklist(payment.customer)) throw std::runtime_error("the customer is blocked");
  ask_bank();
  return payment;
}

bool is_paid(const Payment& payment) { return payment.cents > 0; }

Payment in_euros(Payment payment) {
  if (payment.currency != "EUR") throw std::out_of_range("no rate for " + payment.currency);
  return payment;
}

std::string format_amount(const Payment& payment) {
  static const std::string euros = " euros";
  std::map<std::string, const std::string*> units{{"EUR", &euros}};
  return std::to_string(payment.cents / 100) + *units[payment.currency];  // null for another currency
}

std::string render_receipt(const Payment& payment) {
  std::this_thread::sleep_for(payment.customer.empty() ? 1h : 5ms);
  return payment.customer + ": " + format_amount(payment);
}

int main(int argc, char** argv) try {
  penstock::init();
  if (argc != 3) throw std::invalid_argument("usage: shop SCHEDULER FOLDER");
  std::filesystem::current_path(argv[2]);
  const auto client = penstock::Client::connect(argv[1], {.name = "shop"});
  const auto follow = [](const std::string& name) {
    return penstock::from_csv<Payment>(name + ".csv", {.tail = true, .loop = penstock::LoopThread()}).named(name);
  };

  const auto payments = follow("payments");
  payments.scatter(client, {.max_in_flight = 200})
      .filter(is_paid)
      .map(in_euros)
      .gather()
      .on_error(penstock::dead_letter_file("bad.jsonl"))
      .map(check_fraud)
      .named("check_fraud")
      .event_time(&Payment::time, {.max_delay = 3s})
      .tumbling(5s)
      .sum(&Payment::cents)
      .named("income")
      .pipe(penstock::to_csv("income.csv"))
      .named("out");
  payments.persist("state.db", {.every = 2s});

  const auto refunds = follow("refunds");
  refunds.scatter().map(in_euros).gather().pipe(penstock::to_csv("refunded.csv"));
  const auto receipts = follow("receipts");
  receipts.scatter().map(render_receipt).gather().sink_to_textfile("receipts.txt");
  return penstock::run(payments, refunds, receipts);
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
