// Measures rolled output with persist(), beside a single file: rolled_bench FOLDER [ROWS]
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <ranges>
#include <string>

#include "penstock/formats.hpp"
#include "penstock/persist.hpp"
#include "penstock/runtime.hpp"

namespace {

namespace fs = std::filesystem;

struct Sale {
  long id;
  std::chrono::sys_seconds time;
  std::string shop;
  double amount;
};

constexpr long kStart = 1'709'251'200;
constexpr long kDay = 86'400;

template <class To>
void measure(const char* title, long rows, bool is_sorted, const To& sink) {
  const auto sale = [=](long id) {
    const std::chrono::seconds time(kStart + (is_sorted ? id * kDay / rows : id * 7919 % kDay));
    return Sale{id, std::chrono::sys_seconds(time), "s" + std::to_string(id % 101),
                static_cast<double>(id * 31 % 9973) / 100};
  };
  fs::create_directory(title);
  fs::current_path(title);
  fs::create_directory("out");
  const auto began = std::chrono::steady_clock::now();
  const auto in = penstock::from_iterable(std::views::iota(0L, rows)).named("in");
  in.map(sale).pipe(sink).named("out");
  in.persist("state.db");
  if (penstock::run(in) != 0) std::_Exit(1);
  const std::chrono::duration<double> time = std::chrono::steady_clock::now() - began;
  long files = 0;
  for (const auto& entry : fs::recursive_directory_iterator("out")) files += entry.is_regular_file() ? 1 : 0;
  std::printf("| %s | %ld | %.2f |\n", title, files, static_cast<double>(rows) / time.count() / 1e6);
  fs::current_path("..");
}

}  // namespace

int main(int count, char** arguments) {
  if (count < 2) return std::fputs("Usage: rolled_bench FOLDER [ROWS]\n", stderr), 2;
  fs::current_path(arguments[1]);
  const long rows = count > 2 ? std::stol(arguments[2]) : 5'000'000;
  const auto by_time = penstock::rolled_by(&Sale::time);
  std::puts("| CSV output | files | million rows/s |\n|---|---|---|");
  measure("one file", rows, true, penstock::to_csv("out/all.csv", {.buffer_bytes = 65536}));
  measure("by hour", rows, true, penstock::to_csv("out/%F/%H.csv", by_time));
  measure("by hour, zstd", rows, true, penstock::to_csv("out/%F/%H.csv.zst", by_time));
  measure("by hour, gzip", rows, true, penstock::to_csv("out/%F/%H.csv.gz", by_time));
  measure("by hour and key, unsorted", rows, false,
          penstock::to_csv("out/shop={key}/%F-%H.csv", by_time.by(&Sale::shop)));
}
