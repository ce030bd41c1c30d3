// Rolled output (penstock/formats/rolled.hpp) may write several files for one name, such as 13.csv and
// 13.part000002.csv. These are the *parts* of that name. A look at the disk cannot tell the next free number, because
// consumers may have moved files away. So the Dataset counts the parts of each name here, and no path is used twice.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "penstock/detail/state/saved_table.hpp"
#include "runtime/files/file_identity.hpp"
#include "runtime/state/reshard/reshard_spec.hpp"

namespace penstock::detail::rolling {

// A saved table of the last number of each name. Beyond `most_names`, it forgets the names of the oldest periods. An
// unknown name whose period is no newer than a forgotten one may have been used before. So its numbers begin after the
// largest forgotten number. Not thread-safe.
class PartNumbers {
 public:
  explicit PartNumbers(std::size_t most_names = 100'000) : most_names_(most_names) {}

  bool empty() const { return names_.empty(); }

  // Returns the next number of this name, from 1. `time` is the start of the name's period.
  std::uint64_t next(const std::string& name, std::int64_t time) {
    const std::uint64_t number = last(name, time) + 1;
    return names_.at(name).change().last = number;
  }
  // Returns the number after which next() continues.
  std::uint64_t last(const std::string& name, std::int64_t time) {
    if (!names_.contains(name)) {
      if (names_.size() >= most_names_) forget_oldest();
      add({name, time, time <= forgotten_time_ ? forgotten_number_ : 0});
    }
    return names_.at(name)->last;
  }
  // Notes a number that the caller has chosen itself, and the last foreign one that it has met, or 0.
  void note_used(const std::string& name, std::int64_t time, std::uint64_t number, std::uint64_t foreign) {
    const std::uint64_t before = last(name, time);
    Count& count = names_.at(name).change();
    count.last = std::max(before, number);
    count.foreign = std::max(count.foreign, foreign);
  }

  // Says that the path with the number that next() has last returned is taken by a *foreign* file, which this sink has
  // not written.
  void note_foreign(const std::string& name) {
    if (!names_.contains(name)) return;
    Count& count = names_.at(name).change();
    count.foreign = count.last;
  }

  // Calls visit(name, number) for the parts that only this sink can have written, so that a fresh start can remove
  // them. Returns false if the sink may have written others too.
  template <class Visit>
  bool each_own(const Visit& visit) const {
    for (const auto& [name, count] : names_) {
      for (std::uint64_t number = count->last; number > count->foreign; --number) visit(name, number);
    }
    return forgotten_number_ == 0 &&
           std::ranges::none_of(names_, [](const auto& each) { return each.second->foreign > 0; });
  }

  // Saves or loads the table. After the number of shards has changed, it merges the tables of all former shards.
  void saves(SavedState& saved) {
    // A merge calls this function once for each former shard, and the newest time must stay.
    const std::int64_t earlier = forgotten_time_;
    saved.numbers(forgotten_time_);
    forgotten_time_ = std::max(forgotten_time_, earlier);
    saved.counter(forgotten_number_);
    const auto transfer = [&saved](Count& count) {
      saved.text(count.name);
      saved.numbers(count.time, count.last);
      // `foreign` is the last number of a row, and is left out if it is 0.
      if (saved.is_loading() ? saved.has_more() : count.foreign > 0) saved.numbers(count.foreign);
    };
    const auto read = [&] {
      Count count;
      transfer(count);
      add(count);
      if (!is_merging(saved)) return;
      Count& own = names_.at(count.name).change();  // continues after the parts of all former shards
      own.foreign = own.last = std::max(own.last, count.last);
    };
    table_.saves(saved, names_.size(), transfer, read, is_merging(saved) ? EqualKeys::kMerge : EqualKeys::kRefuse);
  }

 private:
  struct Count {
    std::string name;
    std::int64_t time = 0;      // the start of the name's period
    std::uint64_t last = 0;     // the number that next() has last returned
    std::uint64_t foreign = 0;  // the highest number whose file is foreign, or 0
  };

  void add(const Count& count) {
    by_time_.emplace(count.time, names_.try_emplace(count.name, table_, count).first->first);
  }

  void forget_oldest() {
    const auto oldest = names_.find(by_time_.begin()->second);
    forgotten_time_ = std::max(forgotten_time_, oldest->second->time);
    forgotten_number_ = std::max(forgotten_number_, oldest->second->last);
    by_time_.erase(by_time_.begin());
    names_.erase(oldest);
  }

  const std::size_t most_names_;
  SavedTable<Count> table_;
  std::map<std::string, SavedTable<Count>::Row, std::less<>> names_;
  std::set<std::pair<std::int64_t, std::string_view>> by_time_;
  std::int64_t forgotten_time_ = INT64_MIN;  // the newest period of a forgotten name
  std::uint64_t forgotten_number_ = 0;       // the largest number of a forgotten name
};

}  // namespace penstock::detail::rolling
