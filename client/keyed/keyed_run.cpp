// Collects the results of keyed_accumulate() for consecutive elements, which arrive from several tasks in any order,
// and passes them on in the order of the elements.
#include "client/keyed/keyed_run.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "client/core/key_batching.hpp"
#include "client/streams/remote_outcome.hpp"

namespace penstock::detail {

KeyedRun::KeyedRun(RunValues values, CellPtr owner) : owner_(std::move(owner)) {
  elements_.reserve(values.size());
  for (const std::string_view value : values) {
    elements_.push_back({.value = value, .run = this});
    inputs_ += value.empty() ? 0 : 1;
  }
  unfinished_ = inputs_;
  // `many` means that the owner has the values of a whole run, which one element should not keep in memory.
  if (values.size() == 1 && owner_->outcome().many) copy_values();
}

// Copies the values of the unfinished elements, and releases their owner. So a few slow elements do not keep the bytes
// of a long run in memory.
void KeyedRun::copy_values() {
  std::string bytes;
  for (const Element& element : elements_) bytes += element.value;
  owner_ = std::make_shared<Cell>(Outcome{std::move(bytes), nullptr, {}});
  const char* next = owner_->outcome().value.data();
  for (Element& element : elements_)
    element.value = {std::exchange(next, next + element.value.size()), element.value.size()};
}

void KeyedRun::finish(Element& element, std::string_view key, std::string_view result) {
  const std::size_t size = key.size() + result.size();
  // Large results leave early, because the in-flight limit learns their size only when they leave. After that, each
  // remaining element settles a cell of its own.
  if (!is_settled_ && results_.size() + size > client::TaskLoad::kMostBytes) divide();
  if (is_settled_) {
    std::string both;
    both.reserve(size);
    both.append(key).append(result);
    own_cells_.extract(index_of(element)).mapped()->settle({std::move(both), nullptr, {}});
  } else {
    if (results_.empty()) results_.reserve(std::min(size * inputs_, client::TaskLoad::kMostBytes));
    element.result_at = static_cast<std::uint32_t>(results_.size());
    element.result_size = static_cast<std::uint32_t>(size);
    results_.append(key).append(result);
  }
  count(element);
}

void KeyedRun::fail(Element& element, std::exception_ptr error) {
  if (is_settled_) {
    own_cells_.extract(index_of(element)).mapped()->settle({"", std::move(error), {}});
  } else {
    own_cells_.emplace(index_of(element), failed_cell(std::move(error)));
  }
  count(element);
}

void KeyedRun::fail_rest(const std::exception_ptr& error) {
  for (Element& element : elements_) {
    if (!element.value.empty()) fail(element, error);
  }
}

// Marks the element as finished. After the last one, it passes the results on, unless divide() has run already.
void KeyedRun::count(Element& element) {
  element.value = {};
  if (--unfinished_ == 0 && !is_settled_) divide();
}

// Settles the cell of the run. In it, an unfinished element gets a new cell, a failed one has the cell with its error,
// and any other one has its result.
void KeyedRun::divide() {
  is_settled_ = true;
  const auto results = std::make_shared<const std::string>(std::move(results_));
  RunBuilder all(results, {}, unfinished_ == 0 && own_cells_.empty() ? elements_.size() : 0);
  auto failed = std::exchange(own_cells_, {});
  for (const Element& element : elements_) {
    if (!element.value.empty()) {
      all.add(1, own_cells_[index_of(element)] = std::make_shared<Cell>());
    } else if (element.result_size == 0 && failed.contains(index_of(element))) {
      all.add(1, std::move(failed[index_of(element)]));
    } else {
      all.add(std::string_view(*results).substr(element.result_at, element.result_size));
    }
  }
  if (unfinished_ > 0) copy_values();
  forward(all.take(), cell_);
}

}  // namespace penstock::detail
