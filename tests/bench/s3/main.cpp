// s3_bench IN OUT [URL]: the second program of the README, with other paths and two workers. With a URL, the client uses
// that endpoint instead of the one of its workers, so that a relay can count its bytes.
#include <cstdlib>
#include <penstock/event_time.hpp>
#include <penstock/formats.hpp>
#include <penstock/penstock.hpp>
#include <penstock/persist.hpp>
#include <penstock/s3.hpp>

using namespace std::chrono_literals;

struct Sale {
  std::chrono::sys_seconds time;
  std::string shop;
  double price;
};

int main(int argc, char** argv) {
  penstock::init();
  const auto client = penstock::Client::local({.workers = 2, .dashboard = false});
  if (argc > 3) ::setenv("AWS_ENDPOINT_URL", argv[3], 1);
  const auto sales = penstock::from_csv<Sale>(argv[1]).named("sales");
  const auto timed = sales.scatter(client).event_time(&Sale::time, {.any_order = true});
  const auto hours = timed.tumbling(1h).by(&Sale::shop).sum(&Sale::price).named("hours");
  hours.gather().pipe(penstock::to_csv(argv[2], {.truncate = true})).named("out");
  sales.persist("state.db");
  return penstock::run(sales);
}
