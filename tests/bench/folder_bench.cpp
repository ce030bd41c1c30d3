// folder_bench [FILES [ROWS]]: reads a folder of small CSV files from the page cache. Default: 100,000 files of 10 rows.
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <penstock/formats.hpp>
#include <penstock/persist.hpp>
#include <penstock/runtime.hpp>
#include <set>
#include <string>

struct Payment {
  long id = 0;
  std::string shop;
  double amount = 0;
};

namespace {

long read_with_a_loop(const std::filesystem::path& in) {
  std::set<std::string> paths;
  for (const auto& entry : std::filesystem::directory_iterator(in)) paths.insert(entry.path());
  long rows = 0;
  for (const std::string& path : paths) {
    std::ifstream file(path);
    std::string line;
    for (std::getline(file, line); std::getline(file, line);) {
      const std::size_t first = line.find(',') + 1;
      const std::size_t second = line.find(',', first);
      const Payment payment{std::stol(line), line.substr(first, second - first),
                            std::strtod(&line[second + 1], nullptr)};
      rows += payment.amount > 0 ? 1 : 0;
    }
  }
  return rows;
}

}  // namespace

int main(int argc, char** argv) {
  const long files = argc > 1 ? std::stol(argv[1]) : 100'000;
  const long each = argc > 2 ? std::stol(argv[2]) : 10;
  const auto folder = std::filesystem::temp_directory_path() / ("penstock-folder-bench-" + std::to_string(::getpid()));
  const auto in = folder / "in";
  const auto state = folder / "state.db";
  std::filesystem::create_directories(in);
  for (long i = 0; i < files; ++i) {
    std::ofstream file(in / (std::to_string(1'000'000 + i) + ".csv"));
    file << "id,shop,amount\n";
    for (long row = 0; row < each; ++row) file << i * each + row << ",shop" << row << ',' << row << ".25\n";
  }

  bool is_right = true;
  const auto measure = [&](const char* name, long expected, const std::function<long()>& work) {
    const auto begin = std::chrono::steady_clock::now();
    const long rows = work();
    const double seconds = std::chrono::duration<double>(std::chrono::steady_clock::now() - begin).count();
    std::printf("%-28s %7.3f s %9.0f files/s %9ld rows\n", name, seconds, static_cast<double>(files) / seconds, rows);
    is_right = is_right && rows == expected;
  };
  const auto read = [&](bool persists, bool watches) {
    const auto payments = penstock::from_csv<Payment>(in, {.watch = watches}).named("in");
    long rows = 0;
    payments.map(&Payment::id).sink([&](long) {
      if (++rows == files * each && watches) payments.stop();
    });
    if (persists) payments.persist(state);
    return penstock::run(payments) == 0 ? rows : -1;
  };
  const long all = files * each;
  measure("a loop with ifstream", all, [&] { return read_with_a_loop(in); });
  measure("from_csv", all, [&] { return read(false, false); });
  measure("with persist()", all, [&] { return read(true, false); });
  measure("a restart without new files", 0, [&] { return read(true, false); });
  measure("with watch", all, [&] { return read(false, true); });
  std::printf("state: %ld bytes for each file\n", static_cast<long>(std::filesystem::file_size(state)) / files);
  std::filesystem::remove_all(folder);
  return is_right ? 0 : 1;
}
