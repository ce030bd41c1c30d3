// Counts the parts (files) of each name in a dataset, so that no path is used twice, even if its file was moved away.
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

// A saved table of the last number of each name. Beyond `most_names`, it forgets the names of the oldest periods. New
// names that are as old then continue after the largest forgotten number. Not thread-safe.
class PartNumbers {
 public:
  explicit PartNumbers(std::size_t most_names = 100'000) : most_names_(most_names) {}

  bool empty() const { return names_.empty(); }

  // Returns the next number of this name, from 1. `time` is the start of the name's period.
  std::uint64_t next(const std::string& name, std::int64_t time) {
    if (!names_.contains(name)) {
      if (names_.size() >= most_names_) forget_oldest();
      add({name, time, time <= forgotten_time_ ? forgotten_number_ : 0});
    }
    return ++names_.at(name).change().last;
  }

  // Says that another job has the file with the last number of this name.
  void note_foreign(const std::string& name) {
    if (!names_.contains(name)) return;
    Count& count = names_.at(name).change();
    count.foreign = count.last;
  }

  // Calls visit(name, number) for the parts that only this sink can have written. Returns false if there may be others.
  template <class Visit>
  bool each_own(const Visit& visit) const {
    for (const auto& [name, count] : names_) {
      for (std::uint64_t number = count->last; number > count->foreign; --number) visit(name, number);
    }
    return forgotten_number_ == 0 &&
           std::ranges::none_of(names_, [](const auto& each) { return each.second->foreign > 0; });
  }

  void saves(SavedState& saved) {
    const std::int64_t earlier = forgotten_time_;
    saved.numbers(forgotten_time_);
    forgotten_time_ = std::max(forgotten_time_, earlier);
    saved.counter(forgotten_number_);
    const auto transfer = [&saved](Count& count) {
      saved.text(count.name);
      saved.numbers(count.time, count.last);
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
    std::int64_t time = 0;
    std::uint64_t last = 0;
    std::uint64_t foreign = 0;  // the highest number that was taken already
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
  std::int64_t forgotten_time_ = INT64_MIN;
  std::uint64_t forgotten_number_ = 0;
};

}  // namespace penstock::detail::rolling
