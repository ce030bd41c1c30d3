// For sink_test.py: table_writer [OPTION=VALUE...] writes each row of in.jsonl to the table that it names.
//
// `append` and `keyed` list the tables. The sinks of `keyed` have the key `key`, and can delete. Failed rows go to bad.jsonl.
#include <iostream>
#include <map>
#include <optional>
#include <penstock/connectors/postgres.hpp>
#include <penstock/formats.hpp>
#include <penstock/persist.hpp>
#include <span>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

namespace {

struct Row {
  long id = 0;
  std::optional<long> ref;
  std::optional<std::string> note;
};
struct Change {
  long id = 0;
  std::optional<long> ref;
  std::optional<std::string> note;
  bool gone = false;
};
struct Line {
  std::string table;
  Change change;
};

std::vector<std::string> words_of(const std::string& text) {
  std::istringstream in(text);
  return {std::istream_iterator<std::string>(in), {}};
}

bool is_gone(const Change& change) {
  if (change.note == "throw") throw std::runtime_error("the predicate fails");
  return change.gone;
}

}  // namespace

int main(int argc, char** argv) try {
  std::map<std::string, std::string> options{{"key", "id"}, {"every", "3600000"}, {"max_rows", "100000"}};
  for (const std::string word : std::span(argv + 1, argv + argc))
    options[word.substr(0, word.find('='))] = word.substr(word.find('=') + 1);
  const auto aside = penstock::dead_letter_file("bad.jsonl");
  const auto in = penstock::from_jsonl<Line>("in.jsonl", {.tail = options.contains("tail")}).named("in");
  penstock::Stream<Line> lines = in;
  if (options.contains("flushed")) lines = in.partition(1000).named("batches").flatten();
  const auto changes_of = [&lines](const std::string& table) {
    return lines.filter([table](const Line& line) { return line.table == table; }).map(&Line::change);
  };
  penstock::ToPostgresOptions sink{.max_rows = std::stol(options["max_rows"]),
                                   .reconnect = {.longest_pause = std::chrono::milliseconds{300}}};
  for (const std::string& table : words_of(options["append"])) {
    const auto rows = changes_of(table).map([](const Change& change) {
      return Row{change.id, change.ref, change.note};
    });
    rows.pipe(penstock::to_postgres(options["db"], table, sink)).named(table).on_error(aside);
  }
  sink.key = words_of(options["key"]);
  sink.at_once = options.contains("at_once");
  sink.deleted = &Change::gone;
  if (options.contains("function")) sink.deleted = is_gone;
  for (const std::string& table : words_of(options["keyed"]))
    changes_of(table).pipe(penstock::to_postgres(options["db"], table, sink)).named(table).on_error(aside);
  const std::chrono::milliseconds every{std::stol(options["every"])};
  if (!options.contains("plain")) in.persist("state.db", {.every = every, .forget = words_of(options["forget"])});
  return penstock::run(in);
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 3;
}
