#include "scheduler/core/result_table.hpp"

#include <algorithm>
#include <utility>

#include "proto/batch.hpp"
#include "proto/gaps.hpp"

namespace penstock::scheduler {
namespace {

// This is about the memory of a result or an outcome without its value.
constexpr std::size_t kEntryBytes = 192;

std::size_t memory_of(const ResultTable::Outcome& outcome) {
  return kEntryBytes + outcome.keys.size() * sizeof(std::uint64_t) + outcome.value.size();
}

}  // namespace

std::uint64_t ResultTable::add(Outcome outcome, std::vector<KnownResult*>& awaited) {
  charge(memory_of(outcome));
  outcomes_.push_back(std::move(outcome));
  if (!by_key_.empty()) index(&awaited);
  return ++last_receipt_;
}

// Takes the new outcomes apart. Each look-up begins with this, so tasks can wait only for the outcome that add() has just got.
void ResultTable::index(std::vector<KnownResult*>* awaited) {
  for (; indexed_ < outcomes_.size(); ++indexed_) {
    Outcome& outcome = outcomes_[indexed_];
    refund(memory_of(outcome));
    absl::Cord whole = std::exchange(outcome.value, {});
    std::size_t successes = 0;
    const auto add_result = [&](std::uint64_t key, absl::Cord value) {
      outcome.keys[successes++] = key;
      KnownResult& result = reference_to(key);
      if (result.is_ready) return;
      fill(result, std::move(value));
      result.stored = outcome.stored;
      if (!result.waiting.empty()) awaited->push_back(&result);
    };
    if (outcome.is_batch) {
      const absl::string_view bytes = whole.Flatten();
      proto_batch::Reader items({bytes.data(), bytes.size()});
      proto_batch::Item item;
      for (std::size_t i = 0; i < outcome.keys.size() && items.next(item); ++i) {
        if (!item.failed)
          add_result(outcome.keys[i], absl::Cord(absl::string_view(item.bytes.data(), item.bytes.size())));
      }
    } else {
      add_result(outcome.keys.front(), std::move(whole));
    }
    outcome.keys.resize(successes);
    charge(memory_of(outcome));
  }
}

void ResultTable::acknowledge(std::uint64_t receipt) {
  for (; outcomes_.size() > last_receipt_ - std::min(receipt, last_receipt_); outcomes_.pop_front()) {
    refund(memory_of(outcomes_.front()));
    if (indexed_ == 0) continue;
    --indexed_;
    for (const std::uint64_t key : outcomes_.front().keys) release(by_key_.at(key));
  }
}

KnownResult& ResultTable::acquire(std::uint64_t key) {
  index(nullptr);
  return reference_to(key);
}

KnownResult& ResultTable::reference_to(std::uint64_t key) {
  KnownResult& result = by_key_[key];
  result.key = key;
  ++result.references;
  return result;
}

void ResultTable::fill(KnownResult& result, absl::Cord value) {
  if (!result.is_uploaded) charge(kEntryBytes + value.size());
  result.value = std::move(value);
  result.is_ready = true;
}

void ResultTable::release(KnownResult& result) {
  if (--result.references > 0) return;
  if (result.is_ready && !result.is_uploaded) refund(kEntryBytes + result.value.size());
  for (const WorkerId worker : result.holders)
    totals_.needless.push_back({worker, result.key_on_workers, result.value.size()});
  by_key_.erase(std::uint64_t{result.key});
}

bool ResultTable::pin(std::uint64_t key) {
  KnownResult& result = acquire(key);
  const std::size_t bytes = result.value.size();
  if (result.is_pinned || bytes < proto_gaps::kLeastReferredBytes ||
      pinned_bytes_ + bytes > proto_gaps::kMostPinnedBytes) {
    release(result);
    return false;
  }
  pinned_bytes_ += bytes;
  result.is_pinned = true;
  return true;
}

bool ResultTable::upload(std::uint64_t key, absl::Cord value) {
  KnownResult& result = acquire(key);
  const bool is_new = result.references == 1;
  if (is_new) {
    result.is_uploaded = true;
    fill(result, std::move(value));
  }
  const bool is_pinned = is_new && pin(key);
  release(result);
  return is_pinned;
}

void ResultTable::unpin(std::uint64_t key) {
  const auto found = by_key_.find(key);
  if (found == by_key_.end() || !std::exchange(found->second.is_pinned, false)) return;
  pinned_bytes_ -= found->second.value.size();
  release(found->second);
}

void ResultTable::clear() {
  acknowledge(last_receipt_);
  while (!by_key_.empty()) {
    PENSTOCK_CHECK(by_key_.begin()->second.is_pinned);
    unpin(by_key_.begin()->first);
  }
}

void ResultTable::charge(std::size_t bytes) {
  bytes_ += bytes;
  totals_.bytes += bytes;
}

void ResultTable::refund(std::size_t bytes) {
  bytes_ -= bytes;
  totals_.bytes -= bytes;
}

}  // namespace penstock::scheduler
