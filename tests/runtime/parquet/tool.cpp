// The program that the Python tests of this folder run. main() lists its commands.
#include <dlfcn.h>

#include <csignal>
#include <iostream>
#include <nlohmann/json.hpp>
#include <penstock/event_time.hpp>
#include <penstock/formats.hpp>
#include <penstock/parquet.hpp>
#include <penstock/persist.hpp>
#include <penstock/runtime.hpp>
#include <sstream>

#include "runtime/files/followed_file.hpp"
#include "runtime/sources/folder/file_reader.hpp"
#include "runtime/tasks/described.hpp"
#include "tests/runtime/parquet/rows.hpp"

namespace parquet_rows {

namespace chrono = std::chrono;
namespace detail = penstock::detail;

template <class T>
struct One {
  T v{};
};
struct Tree {
  std::vector<Tree> children;
};

// Prints each row or its error. It uses no stream, so that many types compile quickly.
template <class T>
void print_rows(const std::string& path, const penstock::FromParquetOptions& options, std::uint64_t skipped) {
  const auto setup = detail::parquet_setup(path, &detail::shape_of<T, detail::ShapeUse::kRead>, options, {});
  const auto reader = setup.make_reader(detail::FollowedFile::open(path, false));
  detail::RecordBatchOf<T> batch;
  for (reader->skip(skipped);;) {
    const std::size_t count = reader->peek(batch);
    for (std::size_t i = 0; i < count; ++i) std::cout << penstock::to_json(*static_cast<T*>(batch[i])) << '\n';
    reader->advance(count);
    if (count > 0) continue;
    try {
      T row;
      if (!reader->next(&row)) return;
      std::cout << penstock::to_json(row) << '\n';
    } catch (const penstock::RecordError& error) {
      std::cout << "bad: " << error.what() << " | " << error.record() << '\n';
    }
  }
}

// Each line of the input is "TYPE ROUNDS SKIPPED PATH", and each answer ends with an empty line.
void answer_requests() {
  const std::map<std::string, decltype(&print_rows<Sale>)> printers{
      {"everything", print_rows<Everything>},
      {"sale", print_rows<Sale>},
      {"int", print_rows<One<int>>},
      {"count", print_rows<One<std::optional<int>>>},
      {"berlin", print_rows<One<chrono::sys_seconds>>},
      {"times", print_rows<One<std::map<std::string, std::pair<int, chrono::sys_seconds>>>>},
      {"uint64", print_rows<One<std::uint64_t>>},
      {"float", print_rows<One<float>>},
      {"double", print_rows<One<double>>},
      {"cents", print_rows<One<penstock::Decimal<2>>>},
      {"string", print_rows<One<std::optional<std::string>>>},
      {"text", print_rows<One<std::string>>},
      {"enum", print_rows<One<State>>},
      {"bytes", print_rows<One<std::vector<std::uint8_t>>>},
      {"nanos", print_rows<One<chrono::sys_time<chrono::nanoseconds>>>},
      {"seconds", print_rows<One<chrono::sys_seconds>>},
      {"date", print_rows<One<chrono::year_month_day>>},
      {"wait", print_rows<One<chrono::milliseconds>>},
      {"array", print_rows<One<std::array<double, 2>>>},
      {"items", print_rows<One<std::vector<Item>>>},
      {"map", print_rows<One<std::map<std::string, Item>>>},
      {"json", print_rows<One<nlohmann::json>>},
      {"tree", print_rows<Tree>}};
  std::string type;
  std::string path;
  bool rounds = false;
  for (std::uint64_t skipped = 0; std::getline(std::cin >> type >> rounds >> skipped >> std::ws, path);) {
    try {
      penstock::FromParquetOptions options{.allow_rounding = rounds};
      if (type == "berlin") options = {.time_zone = "Europe/Berlin", .time_unit = chrono::seconds{1}};
      printers.at(type)(path, options, skipped);
    } catch (const detail::UnreadableFile& error) {
      std::cout << "stop: " << error.what() << '\n';
    }
    std::cout << std::endl;
  }
}

// Three ids stand for values that JSON cannot express.
Everything with_faults(Everything row) {
  if (row.id == -1) row.items.push_back({"caf\xE9"});
  if (row.id == -2) row.date = chrono::February / 30 / 2026;
  if (row.id == -3) row.second = chrono::sys_seconds::max();
  return row;
}

int write_rows(const std::string& path, const penstock::ToParquetOptions& options) {
  const auto rows = penstock::from_jsonl<Everything>("-");
  const penstock::Stream<penstock::Failure> failures;
  failures.sink([](const penstock::Failure& failure) { std::cout << failure.message() << '\n'; });
  rows.map(with_faults)
      .pipe(penstock::to_parquet(path, options))
      .on_error(penstock::ErrorPolicy::dead_letter(failures));
  return penstock::run(rows);
}

// Copies the folder "in" to "out", and kills itself at a row.
int copy_dataset(std::int64_t fatal_id) {
  const auto sales = penstock::from_parquet<Sale>("in").named("in");
  const auto survives = [fatal_id](const Sale& sale) { return sale.id != fatal_id || std::raise(SIGKILL) != 0; };
  sales.on_error(penstock::ErrorPolicy::skip());
  sales.filter(survives)
      .pipe(penstock::to_parquet("out/day=%F/shop={key}/{part}.parquet",
                                 penstock::rolled_by(&Sale::day, {.max_rows = 9000}).by(&Sale::shop)))
      .named("out");
  sales.persist("state.db", {.every = chrono::milliseconds{5}});
  return penstock::run(sales);
}

int watch_items(const std::string& pattern) {
  const auto items =
      penstock::from_parquet<Item>(pattern, {{"cost", &Item::price}},
                                   {.watch = true, .settle_time = chrono::milliseconds{10}, .file_name = &Item::name});
  items.sink([](const Item& item) { std::cout << penstock::to_json(item) << std::endl; });
  return penstock::run(items);
}

// The input is the signature in one line, and then the spooled rows.
int unspool(std::size_t count) {
  const auto format = detail::parquet_format("", detail::parquet_row<Everything>(), {});
  std::string signature;
  std::getline(std::cin, signature);
  if (signature != format.signature) throw penstock::Error("the signature is now " + format.signature);
  const auto encoder = format.open([](std::string_view bytes) { std::cout << bytes; });
  encoder->add((std::ostringstream() << std::cin.rdbuf()).str(), count);
  encoder->finish();
  return 0;
}

// Prints a file of the rows in the input. A line "pack" or "add" says what happens to the rows before it.
int join_packed_rows(const detail::RolledFormat& of_worker, const detail::RolledFormat& format) {
  std::string description;
  of_worker.describe(true, description);
  const auto worker = detail::made_from<detail::SinkEncoder>(description);
  const auto encoder = format.open([](std::string_view bytes) { std::cout << bytes; });
  std::size_t count = 0;
  for (std::string line, rows; std::getline(std::cin, line);) {
    if (line.starts_with('{')) {
      const auto row = penstock::parse_json<Everything>(line);
      worker.add(&row, rows);
      ++count;
      continue;
    }
    std::string packed;
    if (line == "pack") worker.pack(rows, count, packed);
    if (line == "pack") {
      encoder->add_packed(packed);
    } else {
      encoder->add(rows, count);
    }
    rows.clear();
    count = 0;
  }
  encoder->finish();
  return 0;
}

// The worker has another compression for Parquet, as an earlier run may have had.
int join_packed_rows(const std::string& path) {
  const detail::ShapeOf row = detail::parquet_row<Everything>();
  if (path.ends_with(".parquet"))
    return join_packed_rows(detail::parquet_format(path, row, {"zstd", 100}),
                            detail::parquet_format(path, row, {"snappy", 100}));
  const auto lines = detail::rolled_lines(detail::jsonl_file(path, row, {}));
  return join_packed_rows(lines, lines);
}

// The time is the end of the window, and its key.
int print_window(std::int64_t nanoseconds, const std::string& keeps) {
  using Window = penstock::KeyedWindowResult<penstock::EventTime, std::vector<std::uint8_t>>;
  const penstock::EventTime time{chrono::nanoseconds{nanoseconds}};
  const Window window{{}, time, time, {0, 255}};
  penstock::ToParquetOptions options;
  if (keeps != "default") options = {.keep_nanoseconds = keeps == "true", .bytes_as_binary = true};
  const auto format = detail::parquet_format("windows/%F.parquet", detail::parquet_row<Window>(), options);
  std::cerr << format.signature << '\n';
  std::string row;
  format.encode(&window, row);
  const auto encoder = format.open([](std::string_view bytes) { std::cout << bytes; });
  encoder->add(row, 1);
  encoder->finish();
  return 0;
}

// Writes the folder "in" in each format, with the patterns of the manual.
int write_each_kind() {
  const auto sales = penstock::from_parquet<Sale>("in");
  const auto write = [&](const std::string& name, const auto&... rolled) {
    sales.pipe(penstock::to_parquet("parquet/" + name + ".parquet", rolled...));
    sales.pipe(penstock::to_csv("csv/" + name + ".csv", rolled...));
    sales.pipe(penstock::to_jsonl("jsonl/" + name + ".jsonl.gz", rolled...));
  };
  const auto by_both = penstock::rolled_by(&Sale::day, {.max_rows = 2}).by(&Sale::shop);
  write("key/shop={key}/%F", by_both);
  write("time/date=%F/{key}-{part}", by_both);
  return penstock::run(sales);
}

// Copies the column v of a.parquet to b.parquet, through a Decimal.
int copy_decimals() {
  const auto rows = penstock::from_parquet<One<std::optional<penstock::Decimal<2>>>>("a.parquet");
  rows.pipe(penstock::to_parquet("b.parquet"));
  return penstock::run(rows);
}

int print_library_of(const std::string& symbol) {
  Dl_info found{};
  if (::dladdr(::dlsym(RTLD_DEFAULT, symbol.c_str()), &found) != 0) std::cout << found.dli_fname;
  return 0;
}

}  // namespace parquet_rows

int main(int argc, char** argv) try {
  using namespace parquet_rows;
  const std::vector<std::string> words(argv + 1, argv + argc);
  const std::string& command = words.at(0);
  if (command == "read") return answer_requests(), 0;
  if (command == "write") return write_rows(words.at(1), {words.at(2), std::stoi(words.at(3))});
  if (command == "write_tree") return detail::parquet_format("", detail::parquet_row<Tree>(), {}), 0;
  if (command == "copy") return copy_dataset(std::stol(words.at(1)));
  if (command == "watch") return watch_items(words.at(1));
  if (command == "unspool") return unspool(std::stoul(words.at(1)));
  if (command == "join") return join_packed_rows(words.at(1));
  if (command == "window") return print_window(std::stol(words.at(1)), words.at(2));
  if (command == "each_kind") return write_each_kind();
  if (command == "decimals") return copy_decimals();
  if (command == "library_of") return print_library_of(words.at(1));
  return 2;
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
