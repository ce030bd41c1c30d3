// Reads the payments in in/*.csv and in/*.csv.gz, and then the files that arrive there. Workers score each payment, a web service
// adds the country of its account, and the rows go to hourly Parquet files in out/. Kill the program at any moment and start it
// again: each payment is in exactly one file, or in bad.jsonl. Ctrl-C stops it.
//
//   example_backfill URL      GET URL<account> must answer with a country
#include <curl/curl.h>

#include <cmath>
#include <iostream>
#include <memory>
#include <penstock/formats.hpp>
#include <penstock/parquet.hpp>
#include <penstock/penstock.hpp>
#include <penstock/persist.hpp>
#include <stdexcept>
#include <string>

using namespace std::chrono_literals;

struct Payment {
  long id = 0;
  penstock::EventTime time;
  long account = 0;
  double amount = 0;
};
struct Row {
  long id = 0;
  penstock::EventTime time;
  long account = 0;
  double amount = 0;
  double score = 0;
  std::string country = {};
};

// Stands for a model.
Row scored(const Payment& payment) {
  Row row{payment.id, payment.time, payment.account, payment.amount};
  for (int i = 1; i <= 20'000; ++i) row.score += std::sin(payment.amount * i) / i;
  return row;
}

std::size_t append(char* data, std::size_t /*one*/, std::size_t size, void* text) {
  static_cast<std::string*>(text)->append(data, size);
  return size;
}

// Unavailable means an outage, which the stream waits out. Any other exception means a bad row.
Row with_country(Row row, const std::string& url) {
  thread_local const std::unique_ptr<CURL, void (*)(CURL*)> curl(curl_easy_init(), curl_easy_cleanup);
  curl_easy_setopt(curl.get(), CURLOPT_URL, (url + std::to_string(row.account)).c_str());
  curl_easy_setopt(curl.get(), CURLOPT_TIMEOUT, 5L);
  curl_easy_setopt(curl.get(), CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl.get(), CURLOPT_WRITEFUNCTION, append);
  curl_easy_setopt(curl.get(), CURLOPT_WRITEDATA, &row.country);
  if (const CURLcode code = curl_easy_perform(curl.get())) throw penstock::Unavailable(curl_easy_strerror(code));
  long status = 0;
  curl_easy_getinfo(curl.get(), CURLINFO_RESPONSE_CODE, &status);
  if (status == 404) throw std::runtime_error("unknown account");
  if (status != 200) throw penstock::Unavailable("HTTP status " + std::to_string(status));
  return row;
}

int main(int argc, char** argv) try {
  penstock::init();
  if (argc != 2) throw penstock::Error("usage: example_backfill URL");
  curl_global_init(CURL_GLOBAL_DEFAULT);
  const auto client = penstock::Client::local();
  const auto aside = penstock::dead_letter_file("bad.jsonl");

  const auto payments = penstock::from_csv<Payment>("in/*.csv*", {.watch = true}).named("in").on_error(aside);
  const auto scores = payments.scatter().map(scored).gather();
  const auto rows = scores.map_blocking(with_country, 16, argv[1]).on_error(penstock::ErrorPolicy::wait_out(aside));
  rows.pipe(penstock::to_parquet("out/day=%F/%H.parquet", penstock::rolled_by(&Row::time))).named("out");
  payments.persist("state.db", {.every = 1s});
  return penstock::run({.progress = true}, payments);
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 2;
}
