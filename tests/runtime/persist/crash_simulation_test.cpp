// Runs graphs in virtual time, destroys them at random moments, and compares their output files with those of an
// undisturbed run. PENSTOCK_CRASH_SEEDS sets the number of seeds, and PENSTOCK_CRASH_FIRST the first one.
#include <cstdlib>
#include <optional>
#include <random>
#include <sstream>

#include "tests/runtime/persist/commit_steps.hpp"
#include "tests/support/accepting.hpp"
#include "tests/support/progress.hpp"

namespace penstock::persist_tests {
namespace {

// Notes when a cut passes.
class Stopwatch : public Operator<Stopwatch, Event, Nothing> {
 public:
  Stopwatch(const NodeContext& context, Duration* last_barrier)
      : Operator(context, "stopwatch"), last_barrier_(last_barrier) {}
  void receive(const Event& /*event*/, Delivery& /*delivery*/) {}
  void saves(SavedState& /*saved*/) override {}
  void mark_now(detail::Mark mark, Delivery& delivery) override {
    if (mark.is_barrier()) *last_barrier_ = loop()->wall_time().time_since_epoch();
    Operator::mark_now(mark, delivery);
  }

 private:
  Duration* last_barrier_;
};

// Each family has its own seeds.
enum class Family : std::uint8_t {
  kNodes,
  kCommits,  // also has kCommitSteps, more kinds of folders, and crashes between two callbacks of one moment
};

// The first seeds have one step each. The others have random graphs.
//
// A graph has either queues or nodes that depend on the clock. Without queues a cut takes no time, so the next run can
// start at the wall time of the last one, and even a debounce() must give the same results.
class RandomGraph {
 public:
  // A watched folder has the first `arrived` events.
  RandomGraph(Family family, std::uint64_t seed, CommitBench& bench, std::int64_t arrived, Duration* last_barrier)
      : commits_(family == Family::kCommits), seed_(seed), arrived_(arrived), random_(seed), bench_(bench) {
    const std::vector<Step>& own = commits_ ? kCommitSteps : kSteps;
    const bool is_alone = seed < 3 * own.size();
    const Step& alone = own[seed % own.size()];
    follows_clock = is_alone ? (alone.traits & Step::kClock) != 0 : seed % 3 == 0;
    add_source();
    if (follows_clock) sources.front().attach_sink<Stopwatch>(last_barrier);
    if (is_alone) add(alone);
    for (std::size_t steps = is_alone ? 0 : 2 + pick(6); steps > 0;) {
      const std::vector<Step>& all = commits_ && (steps == 1 || pick(3) == 0) ? kCommitSteps : kSteps;
      steps -= add(all[pick(all.size())]) ? 1 : 0;
    }
    for (const Branch& branch : branches_) {
      if (!branch.is_used) bench.write(branch.events, branch.is_ordered ? Agreement::kExact : Agreement::kAnyOrder);
    }
  }

  std::vector<NodeHandle> handles() const { return {sources.begin(), sources.end()}; }

  std::vector<Events> sources;
  bool follows_clock;
  std::string steps_text;

 private:
  struct Branch {
    Events events;
    bool is_ordered = true;
    bool is_used = false;
  };

  std::size_t pick(std::size_t count) { return random_() % count; }

  std::size_t add_source() {
    const std::uint64_t seed = 2 * seed_ + sources.size();
    const std::size_t kind = follows_clock ? 0 : pick(commits_ ? 6 : 4);
    bench_.has_live_source = bench_.has_live_source || kind == 0 || kind == 5;
    if (kind >= 4) return add_tree(seed, kind == 5);
    std::vector<Event> all;
    for (std::int64_t i = 0; i < kEvents; ++i) all.push_back(event_at(seed, i));
    if (kind >= 2) {
      const std::string path = "input" + std::to_string(seed);
      if (!std::filesystem::exists(path)) {
        if (kind == 3) std::filesystem::create_directory(path);
        for (std::size_t i = 0; i < all.size(); ++i)
          std::ofstream(kind == 3 ? path + "/" + std::to_string(100 + i / 7) : path, std::ios::app)
              << line_of(all[i]) << "\n";
      }
      sources.push_back(
          from_textfile(path, {.loop = bench_.loop}).named(bench_.name()).map([](const std::string& line) {
            return Event{std::stol(line), std::stol(line.substr(line.find(' ')))};
          }));
    } else {
      sources.push_back((kind == 0 ? paced_source(bench_.loop, seed) : from_iterable(all, {.loop = bench_.loop}))
                            .named(bench_.name()));
    }
    branches_.push_back({kind == 0 ? sources.back() : sources.back().rate_limit(bench_.pause(10))});
    return branches_.size() - 1;
  }

  // CSV files in sub-folders. A watched tree grows between the runs, and a slice() ends it.
  std::size_t add_tree(std::uint64_t seed, bool is_watched) {
    constexpr std::int64_t kRows = 5;
    const std::string root = bench_.prefix + " input" + std::to_string(seed);
    for (std::int64_t first = 0; first < (is_watched ? arrived_ : kEvents); first += kRows) {
      const std::filesystem::path path =
          root + "/" + std::to_string(first / 20) + "/" + std::to_string(100 + first) + ".csv";
      if (exists(path)) continue;
      create_directories(path.parent_path());
      std::ofstream file(path);
      file << "value,time\n";
      for (std::int64_t i = first; i < first + kRows; ++i)
        file << event_at(seed, i).value << "," << event_at(seed, i).time << "\n";
    }
    sources.push_back(
        from_csv<Event>(root + "/**/*.csv", {.loop = bench_.loop, .watch = is_watched, .settle_time = 1ms})
            .named(bench_.name()));
    const Events paced = sources.back().rate_limit(bench_.pause(10));
    branches_.push_back({is_watched ? paced.slice(0, kEvents).named(bench_.name()) : paced});
    steps_text += is_watched ? "watched tree " : "tree ";
    return branches_.size() - 1;
  }

  bool add(const Step& step) {
    if ((step.traits & (follows_clock ? Step::kQueues : Step::kClock)) != 0) return false;
    // The element that ends a slice() waits until the end has passed each delay(). So it acts like a queue.
    if (follows_clock && (std::string_view(step.name) == "slice" || std::string_view(step.name) == "take_until"))
      return false;
    const std::size_t first = pick(2) == 0 ? branches_.size() - 1 : pick(branches_.size());
    std::size_t second = (step.traits & Step::kJoins) != 0 ? pick(branches_.size()) : first;
    const bool is_ordered = branches_[first].is_ordered && branches_[second].is_ordered;
    if (!is_ordered && (step.traits & Step::kAnyOrder) == 0) return false;
    if ((step.traits & Step::kJoins) != 0 && sources.size() == 1 && pick(2) == 0) second = add_source();
    branches_[first].is_used = branches_[second].is_used = true;
    steps_text += std::string(step.name) + "(" + std::to_string(first) + ", " + std::to_string(second) + ") ";
    Events added = step.add(branches_[first].events, branches_[second].events, bench_);
    branches_.push_back({std::move(added), is_ordered && (step.traits & Step::kMixes) == 0});
    return true;
  }

  const bool commits_;
  const std::uint64_t seed_;
  const std::int64_t arrived_;
  std::mt19937_64 random_;
  CommitBench& bench_;
  std::vector<Branch> branches_;
};

std::vector<std::string> comparable(const std::string& path, Agreement agreement) {
  std::vector<std::string> lines;
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);) lines.push_back(line);
  if (agreement == Agreement::kAnyOrder) std::ranges::sort(lines);
  if (agreement == Agreement::kLastLine && !lines.empty()) lines.erase(lines.begin(), lines.end() - 1);
  if (agreement != Agreement::kSameTable) return lines;
  std::map<std::string, std::string> rows;
  for (const std::string& line : std::exchange(lines, {})) rows[line.substr(0, line.find(' '))] = line;
  for (const auto& [key, line] : rows) {
    if (line != key) lines.push_back(line);
  }
  return lines;
}

struct Outcome {
  std::vector<std::vector<std::string>> files;
  std::set<std::string> sent;
  std::string steps;
  int crashes_after_snapshots = 0;
  int status = 0;
};

Outcome simulate(Family family, std::uint64_t seed, int crashes) {
  std::mt19937_64 random(~seed);
  const Duration every = std::chrono::microseconds(7'000 + random() % 60'000) + 499ns;
  std::multiset<std::string> sent;
  const std::string prefix = crashes > 0 ? "crashed" : "calm";
  Destinations destinations;
  Duration wall{};
  Duration last_barrier{};
  Outcome outcome;
  std::vector<std::pair<std::string, Agreement>> outputs;
  for (int left = crashes; left >= 0; --left) {
    if (left % 2 == 0) consume_datasets(destinations, prefix);
    VirtualLoop loop;
    loop.set_wall_time(std::chrono::system_clock::time_point(wall));
    CommitBench bench{{loop, prefix, sent}, destinations, crashes > 0};
    const RandomGraph graph(family, seed, bench, std::min(kEvents, kEvents + 8 - std::int64_t{8} * left),
                            &last_barrier);
    outputs = bench.outputs;
    outcome.steps = graph.steps_text;
    if (crashes > 0) graph.sources.front().persist("state.db", {.every = every});
    if (left == 0) {
      outcome.status = detail::run_sources(graph.handles());
      break;
    }
    for (const Events& source : graph.sources) source.start();
    const Duration life = std::chrono::microseconds(random() % 260'000);
    loop.advance(life);
    std::uint64_t callbacks = family == Family::kCommits ? random() % 30 : 0;
    LoopRef(loop).get()->run_until([&] { return callbacks-- == 0; });
    outcome.crashes_after_snapshots += life > every ? 1 : 0;
    wall = graph.follows_clock ? last_barrier : wall + loop.elapsed() + std::chrono::milliseconds(random() % 30);
    for (const auto& [path, agreement] : outputs) std::ofstream(path, std::ios::app) << "half a li";
  }
  for (const auto& [path, agreement] : outputs) outcome.files.push_back(comparable(path, agreement));
  consume_datasets(destinations, prefix);
  for (auto& [name, committed] : destinations) {
    if (!committed.is_ordered) std::ranges::sort(committed.rows);
    outcome.files.push_back(committed.rows);
  }
  outcome.sent = {sent.begin(), sent.end()};
  return outcome;
}

void compare_with_undisturbed_runs(Family family, std::uint64_t usual_seeds) {
  const std::uint64_t first = from_environment("PENSTOCK_CRASH_FIRST", 0);
  const std::uint64_t seeds = from_environment("PENSTOCK_CRASH_SEEDS", usual_seeds);
  set_log_handler([](LogLevel, std::string_view) {});
  std::uint64_t lines = 0;
  std::uint64_t crashes = 0;
  for (std::uint64_t seed = first; seed < first + seeds && !::testing::Test::HasFailure(); ++seed) {
    report_seed(seed);
    SCOPED_TRACE("PENSTOCK_CRASH_FIRST=" + std::to_string(seed));
    // The random graphs have late elements and cut windows. A few also have a zip that cannot place a failed element.
    std::optional<Accepting> accepting(std::in_place, "late,cut_windows");
    std::optional<InFolder> folder(std::in_place);
    Outcome calm = simulate(family, seed, 0);
    if (calm.status != 0) {
      accepting.emplace("late,cut_windows,shifted_pairs");
      folder.emplace();
      calm = simulate(family, seed, 0);
    }
    SCOPED_TRACE(calm.steps);
    const Outcome crashed = simulate(family, seed, 6);
    for (std::size_t i = 0; i < calm.files.size(); ++i) {
      EXPECT_EQ(crashed.files[i], calm.files[i]) << "output " << i;
      lines += calm.files[i].size();
    }
    EXPECT_EQ(std::pair(calm.status, crashed.status), std::pair(0, 0));
    EXPECT_EQ(crashed.sent, calm.sent);
    crashes += static_cast<std::uint64_t>(crashed.crashes_after_snapshots);
  }
  set_log_handler(nullptr);
  std::cout << seeds << " seeds, " << crashes << " crashes after a snapshot was due, " << lines << " lines\n";
  EXPECT_GT(lines, 10 * seeds);
}

TEST(CrashSimulation, OutputsAreThoseOfAnUndisturbedRun) { compare_with_undisturbed_runs(Family::kNodes, 500); }

TEST(CrashSimulation, CommittedRowsAndTotalsAreThoseOfAnUndisturbedRun) {
  compare_with_undisturbed_runs(Family::kCommits, 86);
}

// In virtual time, no timer fires between two rounds of a cycle. So this snapshot is begun there on purpose.
TEST(CrashSimulation, AnElementBetweenTwoRoundsOfACycleIsSaved) {
  const InFolder folder;
  for (const bool crashes : {true, false}) {
    VirtualLoop loop;
    const Stream<int> in(loop);
    const Stream<int> back;
    const Stream<int> all = in.union_with(back).named("all");
    all.sink_to_textfile("out").named("out");
    all.sink([&](int number) {
      if (number == 2) in.pin()->loop()->post([&] { in.pin()->snapshotter()->coordinator().begin_snapshot(); });
    });
    all.filter([](int number) { return number > 0; }).map([](int number) { return number - 1; }).connect(back);
    in.persist("state.db", {.every = 1h});
    EXPECT_EQ(content_of("out"), crashes ? "" : "3\n2\n");
    if (crashes) in.emit(3);
    loop.advance(1s);
    EXPECT_EQ(content_of("out"), "3\n2\n1\n0\n");
  }
}

}  // namespace
}  // namespace penstock::persist_tests
