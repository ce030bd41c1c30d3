// Continues a graph from a state file whose rows come from the input. StateFile writes the file, so its pages and
// checksums are valid, and the bytes reach the decoders of the nodes. persist() may refuse the file with an Error.
#include <algorithm>
#include <map>

#include "penstock/formats.hpp"
#include "runtime/persist/state_file.hpp"
#include "tests/fuzz/fields.hpp"
#include "tests/fuzz/file_reading.hpp"
#include "tests/runtime/persist/steps.hpp"

namespace penstock::fuzz::state {

struct Row {
  std::string text;
  double amount = 0;
};

namespace {

using namespace persist_tests;

// An input has the number of a graph, and then its nodes. A missing column of the header stays as it was saved.
enum Part : std::uint32_t { kGraph = 1, kNode };
enum Column : std::uint32_t { kState = 1, kWatermarks, kRecorded, kEntry, kSignature, kRecordedSignature, kFlags, kId };
enum EntryColumn : std::uint32_t { kKey = 1, kTurn, kValue };

constexpr Duration kSavedAt = 333ms;
const std::size_t kFiles = kSteps.size();
const std::size_t kStoredValues = kFiles + 1;
const std::size_t kGraphs = kFiles + 2;

// Each step of the crash simulation is a graph. Two more have sources of files, and windows that store their values.
struct Graph {
  Graph(std::size_t number, Duration wall) {
    loop.set_wall_time(std::chrono::system_clock::time_point(wall));
    const Events a = paced_source(loop, 0).named("a");
    const Events b = paced_source(loop, 1).named("b");
    const Events last = number == kFiles          ? with_files(a)
                        : number == kStoredValues ? with_values(a)
                                                  : kSteps[number].add(a, b, bench);
    end = last.sink([](const Event& /*event*/) {});
  }

  static Events with_values(const Events& events) {
    const auto sessions =
        with_times(events).session(35ms).aggregate_all(of_window.quantile(0.5, &Event::value), of_window.collect());
    return sessions.named("values").map([](const auto& /*result*/) { return Event(); });
  }

  Events with_files(Events events) {
    const Events csv = from_csv<Row>("in.csv", {.loop = loop}).named("csv").map(event_of<Row>);
    const Events jsonl = from_jsonl<Row>("in.jsonl", {.loop = loop}).named("jsonl").map(event_of<Row>);
    const Events text = from_textfile("in.txt", {.loop = loop}).named("text").map(event_of<std::string>);
    for (const Events& file : {csv, jsonl, text})
      events = events.zip(file, ZipOptions{.maxsize = 2}).named(bench.name()).map(of_tuple);
    return events;
  }

  template <class T>
  static Event event_of(const T& /*element*/) {
    return {};
  }

  VirtualLoop loop;
  std::multiset<std::string> sent;
  Workbench bench{loop, "out", sent};
  std::optional<NodeHandle> end;
};

// A snapshot of an undisturbed graph, and the files that belong to it.
struct Saved {
  detail::StoredState state;
  std::map<std::string, std::string> files;
};

Saved save(std::size_t number) {
  const InFolder folder;
  Saved saved;
  if (number == kFiles) {
    saved.files["in.csv"] = "text;amount\n";
    for (int i = 0; i < kEvents; ++i) {
      saved.files["in.csv"] += "tea;1,5\n";
      saved.files["in.jsonl"] += to_json(Row{"tea", 1.5}) + "\n";
      saved.files["in.txt"] += "tea\n";
    }
  }
  for (const auto& [name, content] : saved.files) folder.write(name, content);
  Graph graph(number, {});
  const Persistence persistence = graph.end->persist("state.db", {.every = 1h});
  graph.end->start();
  graph.loop.advance(kSavedAt);
  persistence.copy_to("copy.db");
  saved.state = detail::StateFile("copy.db").read();
  for (const auto& [name, agreement] : graph.bench.outputs) saved.files[name] = content_of(name);
  return saved;
}

const Saved& saved_graph(std::size_t number) {
  static std::map<std::size_t, Saved> all;
  return all.contains(number) ? all.at(number) : all[number] = save(number);
}

// The position of a paced source belongs to the test, which trusts it.
bool is_fixed(const detail::StoredNode& node) { return node.header.name == "a" || node.header.name == "b"; }

std::string columns_of(const detail::StoredNode& node) {
  Fields columns;
  for (Field column : Fields{{kState, node.state}, {kWatermarks, node.watermarks}, {kRecorded, node.recorded}}) {
    if (!column.bytes.empty()) columns.push_back(std::move(column));
  }
  for (const detail::LoadedRow& row : node.rows.all())
    columns.emplace_back(kEntry, bytes_of({{kKey, row.key}, {kTurn, row.turn}, {kValue, std::string(row.value)}}));
  return bytes_of(columns);
}

void add_entry(std::string_view columns, detail::NodeChanges& node) {
  detail::RowChange row{1, 1, node.values.bytes.size(), 0};
  for (const Field& column : fields_of(columns)) {
    if (column.id == kKey) row.key = column.number % (std::uint64_t{1} << 40);
    if (column.id == kTurn) row.turn = std::max<std::uint64_t>(column.number, 1);
    if (column.id == kValue) node.values.bytes += column.bytes;
  }
  row.size = node.values.bytes.size() - row.offset;
  if (std::ranges::find(node.rows, row.key, &detail::RowChange::key) == node.rows.end()) node.rows.push_back(row);
  node.keys = node.rows.size();
}

void fill(std::string_view columns, detail::FileNodeHeader& header, detail::NodeChanges& node) {
  for (const Field& column : fields_of(columns)) {
    if (column.id == kState) node.state.bytes = column.bytes;
    if (column.id == kWatermarks) node.watermarks = column.bytes;
    if (column.id == kRecorded) node.recorded.bytes = column.bytes;
    if (column.id == kEntry) add_entry(column.bytes, node);
    if (column.id == kSignature) header.signature = column.bytes;
    if (column.id == kRecordedSignature) header.recorded_signature = column.bytes;
    if (column.id == kFlags) header.flags = column.number;
    if (column.id == kId) header.id = column.number;
  }
  // A source opens the path in its state. Without a slash, that is in the temporary folder.
  if (header.kind.starts_with("from_")) std::ranges::replace(node.state.bytes, '/', '_');
}

void write_state_file(const detail::StoredState& saved, const Fields& parts) {
  detail::FileHeader header;
  detail::Snapshot snapshot(0, saved.nodes.size(), 0, [] {});
  auto part = parts.begin();
  for (std::size_t i = 0; i < saved.nodes.size(); ++i) {
    const detail::StoredNode& node = saved.nodes[i];
    part = std::ranges::find(part, parts.end(), kNode, &Field::id);
    const bool is_saved = is_fixed(node) || part == parts.end();
    fill(is_saved ? columns_of(node) : (part++)->bytes, header.nodes.emplace_back(node.header), snapshot.nodes[i]);
  }
  for (detail::NodeChanges& node : snapshot.nodes) node.finish();
  detail::StateFile("state.db").write(header, snapshot);
}

// Returns false if persist() has refused the file.
bool continue_from(std::string_view input) {
  const Fields parts = fields_of(input);
  const auto choice = std::ranges::find(parts, kGraph, &Field::id);
  const std::size_t number = choice == parts.end() ? 0 : choice->number % kGraphs;
  const QuietLog quiet;
  const Saved& saved = saved_graph(number);
  const InFolder folder;
  for (const auto& [name, content] : saved.files) folder.write(name, content);
  write_state_file(saved.state, parts);
  Graph graph(number, kSavedAt);
  try {
    graph.end->persist("state.db", {.every = 1h});
  } catch (const Error&) {
    return false;
  }
  try {
    graph.end->start();
    graph.loop.advance(150ms);
  } catch (const std::runtime_error&) {  // a node may refuse an element of the file
  }
  return true;
}

void run(std::string_view input) { continue_from(input); }

Seeds seeds() {
  Seeds all;
  for (std::size_t number = 0; number < kGraphs; ++number) {
    const QuietLog quiet;
    Fields parts{{kGraph, number}};
    for (const detail::StoredNode& node : saved_graph(number).state.nodes) {
      if (!is_fixed(node)) parts.emplace_back(kNode, columns_of(node));
    }
    if (parts.size() == 1) continue;
    all.push_back(bytes_of(parts));
    PENSTOCK_CHECK(continue_from(all.back()));
  }
  return all;
}

const Registration kRegistration({"state", InputForm::kFields, run, seeds});

}  // namespace
}  // namespace penstock::fuzz::state
