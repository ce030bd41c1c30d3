// State files with valid checksums, whose rows no node has written.
#include <cmath>

#include "runtime/persist/state_file.hpp"
#include "tests/runtime/persist/steps.hpp"

namespace penstock::persist_tests {
namespace {

struct WrongRows : PersistCase {
  using Change = std::function<void(detail::NodeChanges&)>;

  // Runs the step from the state in state.db, until this time of its source.
  static void run_step(const std::string& name, Duration until = 333ms) {
    VirtualLoop loop;
    std::multiset<std::string> sent;
    Workbench bench{loop, "out", sent};
    const Events in = paced_source(loop, 0).named("source");
    const auto step = std::ranges::find_if(kSteps, [&](const Step& each) { return each.name == name; });
    const NodeHandle end = step->add(in, in, bench).sink([](const Event& /*event*/) {});
    const Persistence state = end.persist("state.db", {.every = 1h});
    end.start();
    loop.advance(until);
    state.save();
  }

  static void change_node(const std::string& kind, const Change& change) {
    const detail::StoredState stored = detail::StateFile("state.db").read();
    detail::FileHeader header;
    detail::Snapshot snapshot(0, stored.nodes.size(), 0, [] {});
    for (const detail::StoredNode& old : stored.nodes) {
      detail::NodeChanges& node = snapshot.nodes[header.nodes.size()];
      header.nodes.push_back(old.header);
      node.state.bytes = old.state;
      node.watermarks = old.watermarks;
      node.keys = old.keys;
      for (const detail::LoadedRow& row : old.rows.all()) node.add_row(row);
      if (old.header.kind == kind) change(node);
    }
    std::filesystem::remove("state.db");
    detail::StateFile("state.db").write(header, snapshot);
  }

  static void expect_refusal(const std::string& step, const std::string& kind, const Change& change) {
    run_step(step);
    change_node(kind, change);
    EXPECT_THAT(refusal_of([&] { run_step(step); }), ::testing::HasSubstr("the saved state contradicts itself"));
  }

  template <class... T>
  static std::string encoding_of(const T&... values) {
    std::string bytes;
    (encode(values, bytes), ...);
    return bytes;
  }
};

TEST_F(WrongRows, AHugeIdOfARowNeedsNoMemoryAndLeavesRoomForNewRows) {
  run_step("keyed_accumulate");
  change_node("keyed_accumulate", [](detail::NodeChanges& node) {
    node.rows = {node.rows.at(0)};
    node.rows[0].key = UINT32_MAX;
    node.keys = 1;
  });
  run_step("keyed_accumulate", 450ms);
  run_step("keyed_accumulate", 550ms);
  change_node("keyed_accumulate", [](detail::NodeChanges& node) { EXPECT_EQ(node.rows.size(), 4U); });
}

TEST_F(WrongRows, AWindowWithMoreTimesThanElementsIsRefused) {
  expect_refusal("window over time", "window", [](detail::NodeChanges& node) {
    constexpr std::uint64_t kNone = 0;
    node.state.bytes = encoding_of(kNone, kNone, false, std::vector<std::int64_t>{INT64_MIN, INT64_MAX}, kNone);
  });
}

TEST_F(WrongRows, ASlidingWindowWithTooManyElementsIsRefused) {
  expect_refusal("sliding_window", "sliding_window", [](detail::NodeChanges& node) {
    node.state.bytes = encoding_of(std::vector<Event>(5), std::uint64_t{5});
  });
}

TEST_F(WrongRows, AWindowBeforeTheBeginningOfTimeIsRefused) {
  expect_refusal("tumbling", "tumbling",
                 [](detail::NodeChanges& node) { node.values.bytes.replace(0, 8, encoding_of(INT64_MIN)); });
}

TEST_F(WrongRows, ASessionThatEndsBeforeItStartsIsRefused) {
  expect_refusal("session after a partition", "session", [](detail::NodeChanges& node) {
    node.values.bytes.replace(node.rows.at(0).size - 8, 8, encoding_of(INT64_MIN));
  });
}

TEST_F(WrongRows, AWindowDoesNotReadValuesThatItDoesNotHave) {
  std::vector<double> none;
  EXPECT_TRUE(std::isnan(detail::quantile_of(none, 0.5)));
  using Collect = detail::Fold<Event, detail::CollectAll, true>;
  Collect::State only_times{{}, {2, 1}};
  EXPECT_THROW(Collect().result(only_times, true), std::out_of_range);
}

}  // namespace
}  // namespace penstock::persist_tests
