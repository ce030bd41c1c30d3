// Tests the limits of eviction that take millions of windows to reach. The panes here only claim to have that many.
#include <algorithm>
#include <mutex>

#include "penstock/detail/time/pane_eviction.hpp"
#include "tests/runtime/persist/steps.hpp"

namespace penstock::persist_tests {
namespace {

constexpr std::size_t kClaimedWindows = std::size_t{1} << 18;

// Uses the pane whose number is the time of the element, and emits the number of panes in memory.
class ClaimedPanes final : public Operator<ClaimedPanes, Event, std::size_t>, detail::EvictablePanes {
 public:
  ClaimedPanes(const NodeContext& context, std::size_t max_windows, std::function<void()> before_commit)
      : Operator(context, "claimed"),
        grid_("tumbling", 1ms, 1ms, {.max_windows = max_windows}),
        before_commit_(std::move(before_commit)) {}

  void receive(const Event& event, Delivery& delivery) {
    const detail::Grid::Numbers needed{event.time, event.time};
    eviction_.load(needed);
    const std::size_t open = panes_.size() * kClaimedWindows;
    if (detail::FailedWindows failures; eviction_.is_due(needed, open)) eviction_.evict(needed, open, failures);
    eviction_.note_use(panes_[event.time]);
    push_down(panes_.size(), delivery);
  }

  void saves(SavedState& saved) override {
    table_.saves(
        saved, 0, [](int /*row*/) {}, [] {});
    eviction_.saves(saved, true);
    saved.before_commit(before_commit_);
  }

 private:
  detail::PaneBase* pane_from(std::int64_t number) const override { return panes_.from(number); }
  std::optional<std::size_t> evictable_windows(const detail::PaneBase& /*pane*/) const override {
    return kClaimedWindows;
  }
  // Each pane is large enough for a segment of its own.
  void write_panes(detail::Grid::Numbers numbers, SavedState& saved) override { saved.numbers(numbers.first); }
  bool read_window(SavedState& saved) override {
    if (saved.has_more()) eviction_.note_use(panes_[static_cast<std::int64_t>(saved.number(0))]);
    return true;
  }
  void erase_pane(detail::PaneBase& pane) override { panes_.extract(pane); }
  void take_all_slices(detail::FailedWindows& /*failures*/) override {}

  const detail::Grid grid_;
  const std::function<void()> before_commit_;
  detail::SavedTable<int> table_;
  detail::NumberedList<detail::PaneBase> panes_;
  detail::PaneEviction eviction_{*this, *this, grid_};
};

struct EvictionLimits : PersistCase {
  static auto panes_in_memory(const Events& in, std::size_t max_panes,
                              const std::function<void()>& before_commit = {}) {
    const Events timed = in.event_time(time_of, {.any_order = true});
    return timed.handle(timed.attach<ClaimedPanes>(max_panes * kClaimedWindows, before_commit))
        .named("panes")
        .sink_to_vector();
  }

  // Returns the log of a run that uses four panes in turn.
  static std::string log_of_rounds(std::int64_t rounds, std::size_t max_panes) {
    const InFolder own;
    const LoggedProblems log;
    const Events in;
    panes_in_memory(in, max_panes);
    const Persistence state = in.persist("state.db");
    for (std::int64_t i = 0; i < 4 * rounds; ++i) in.emit({i % 4, 0});
    state.save();
    return log.text;
  }
};

TEST_F(EvictionLimits, RereadingMillionsOfWindowsGivesOneWarningWhoseAdviceHelps) {
  EXPECT_EQ(log_of_rounds(2, 2), "");
  const std::string text = log_of_rounds(7, 2);
  EXPECT_THAT(text, ::testing::ContainsRegex("'panes' is slow, .* more than 524288 windows .* Raise max_windows"));
  EXPECT_EQ(std::ranges::count(text, '\n'), 1);
  EXPECT_EQ(log_of_rounds(7, 5), "");
}

TEST_F(EvictionLimits, EvictionStopsWhileTheWriterIsStuck) {
  std::mutex disk;
  const Events in;
  const auto panes = panes_in_memory(in, 8, [&] { const std::scoped_lock wait(disk); });
  const Persistence state = in.persist("state.db");
  {
    const std::scoped_lock stuck(disk);
    for (std::int64_t time = 0; time < 22; ++time) in.emit({time, 0});
    // The 17th evicted pane exceeds the limit for windows that wait for a snapshot.
    EXPECT_EQ(panes.values().back(), 22U - 17U);
  }
  state.save();
  in.emit({22, 0});
  EXPECT_EQ(panes.values().back(), 1U);
}

}  // namespace
}  // namespace penstock::persist_tests
