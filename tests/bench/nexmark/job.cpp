// job WAY FILE: runs a common job over the bids of a CSV or JSON Lines file, with or without two workers.
//
//   window, mean, session   counts, or the mean price, for each auction and 10 s; or the sessions of each bidder
//   keyed                   a running count for each auction
//
// WAY is one of these with the prefix "local-" or "workers-". The results go to FILE.out. Prints the seconds of the wall clock, and the CPU
// seconds of the client with its scheduler, of its busiest thread and of the workers.
#include <filesystem>
#include <penstock/event_time.hpp>
#include <penstock/formats.hpp>
#include <penstock/penstock.hpp>

#include "events.hpp"

using namespace std::chrono_literals;

namespace {

bool is_valid(const Bid& bid) { return bid.price > 0; }

double busiest_thread_seconds() {
  double most = 0;
  for (const auto& thread : std::filesystem::directory_iterator("/proc/self/task")) {
    double nanos = 0;
    std::ifstream(thread.path() / "schedstat") >> nanos;
    most = std::max(most, nanos / 1e9);
  }
  return most;
}

template <class Bids>
void add_job(const std::string& way, const Bids& bids, const std::string& path) {
  const auto write = [&path](const auto& rows) { rows.gather().pipe(penstock::to_jsonl(path, {.truncate = true})); };
  if (way.ends_with("keyed")) {
    const auto counts = bids.map(&Bid::auction)
                            .keyed_accumulate(
                                std::identity(), [](long count, long) { return count + 1; }, 0L);
    return write(counts.gather().filter([](const std::pair<long, long>& count) { return count.second % 100 == 0; }));
  }
  const auto timed = bids.filter(is_valid).event_time(&Bid::time, {.max_delay = 4s});
  if (way.ends_with("session")) return write(timed.session(10s).by(&Bid::bidder).count());
  if (way.ends_with("mean")) return write(timed.tumbling(10s).by(&Bid::auction).mean(&Bid::price));
  write(timed.tumbling(10s).by(&Bid::auction).count());
}

}  // namespace

int main(int count, char** words) {
  penstock::init();
  if (count != 3) return 2;
  const std::string way = words[1];
  const std::string path = words[2];
  int status = 0;
  {
    penstock::Client client;
    if (way.starts_with("workers")) client = penstock::Client::local({.workers = 2, .threads = 1, .dashboard = false});
    const auto bids = path.ends_with(".csv") ? penstock::from_csv<Bid>(path, {.time_unit = 1ms})
                                             : penstock::from_jsonl<Bid>(path, {.time_unit = 1ms});
    if (way.starts_with("workers")) {
      add_job(way, bids.scatter(), path + ".out");
    } else {
      add_job(way, bids, path + ".out");
    }
    const auto begin = std::chrono::steady_clock::now();
    const double before = cpu_seconds();
    status = penstock::run(bids);
    const std::chrono::duration<double> wall = std::chrono::steady_clock::now() - begin;
    std::printf("%.4f %.4f %.4f ", wall.count(), cpu_seconds() - before, busiest_thread_seconds());
  }
  std::printf("%.4f\n", cpu_seconds(RUSAGE_CHILDREN));
  return status;
}
