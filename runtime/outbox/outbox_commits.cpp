// Sends the batches of an outbox to its destination when their snapshots are durable, and handles the answers.
#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "penstock/log.hpp"
#include "runtime/graph/errors/shortage.hpp"
#include "runtime/graph/graph_sources.hpp"
#include "runtime/graph/topology/topology.hpp"
#include "runtime/outbox/batch_outbox.hpp"

namespace penstock::detail {
namespace {

constexpr std::size_t kLetInEachTick = 1000;  // the elements that on_tick() lets into a full outbox

}  // namespace

void BatchOutbox::advance() {
  if (!has_begun_) return;
  if (is_blocked() && driver_.is_forbidden()) return;  // the needed snapshot will never come
  if (is_blocked() && needs_no_further_snapshot()) omits_markers_ = true;
  if (sender_.is_ready()) call_destination();
}

Uncommitted BatchOutbox::uncommitted() const {
  if (!is_active() || batches_.empty()) return {};
  Uncommitted rows{.exists = true, .is_blocked = is_blocked(), .may_be_left = is_blocked()};
  if (omits_markers_ || needs_no_further_snapshot()) return rows;
  // A sink without markers may have loaded batches of a run without at_once.
  rows.is_unsaved = !may_send() || (uses_markers() && !phase().is_durable(batches_.back().save));
  if (!rows.is_unsaved) return rows;
  rows.is_urgent = room_.is_full() || (open_ != nullptr && open_->stamps.size() >= half()) ||
                   (batches_.front().has_lost_rows && !may_send());
  rows.is_awaited = is_awaited_ || node_.life()->is_interrupted() ||
                    (node_.graph()->activity().drain_waits && !any_source_runs(*node_.graph()));
  return rows;
}

void BatchOutbox::settle() {
  if (!is_active()) return;
  if (room_.is_full() && phase().awaits_barrier() && needs_snapshot()) room_.let_in(SIZE_MAX);
  if (!phase().is_busy()) ends_.clear();
}

void BatchOutbox::give_up(CommitPhase::Verdict why) {
  using Verdict = CommitPhase::Verdict;
  const std::string title = "'" + node_.name() + "'";
  const auto fail = [this](const std::string& text) { halt(std::make_exception_ptr(Unavailable(text))); };
  if (why == Verdict::kFailed) return halt(driver_.cause());
  if (why == Verdict::kSnapshotsFail)
    return fail(title +
                " cannot write its last rows, because snapshots fail. Fix the cause, and run the program again");
  if (why == Verdict::kSignalInOutage) {
    const std::string text = "a signal has stopped " + title + " during an outage: " + text_of_cause(driver_.cause());
    if (!uses_markers() || has_ended_) return fail(text + ". Rows have not been written");
    log(LogLevel::kWarning, "persist", text + ". The next run writes its rows");
  } else if (why == Verdict::kOutOfTime) {
    log(LogLevel::kWarning, "persist", "rows of " + title + " still wait for a snapshot. The next run writes them");
  }
  halt(nullptr);
}

// The barrier has passed this node, but its copy on another branch may be behind an element that waits here.
void BatchOutbox::on_tick() {
  if (!halt_ && room_.is_full() && needs_snapshot() && !phase().awaits_barrier() &&
      node_.snapshotter()->coordinator().waits_for_barriers())
    room_.let_in(kLetInEachTick);
}

// Begins the next call: recover() if that is due, or else a commit of the first batch.
void BatchOutbox::call_destination() {
  while (!batches_.empty() && may_send() && batches_.front().rows->size() == 0) finish_first();
  if (!sender_.has_recovered() && (wants_check_ || !batches_.empty())) return recover();
  if (batches_.empty() || !may_send()) return;
  const CommitOrder::Step step = commit_order_.next_step();
  if (step == CommitOrder::Step::kHalt) return halt(nullptr);
  if (step == CommitOrder::Step::kDivide) return divide_first();
  if (step != CommitOrder::Step::kSend) return;
  OutboxBatch& batch = batches_.front();
  if (open_ == &batch) open_ = nullptr;
  batch.is_in_doubt = true;
  room_.stop_letting_in();
  const auto shipment = std::make_shared<Shipment>(Shipment{omits_markers_ ? "" : batch.marker});
  shipment->patience = commit_order_.patience();
  shipment->is_repeated_after_restart = batch.marker.empty() && node_.snapshotter() != nullptr;
  shipment->has_omitted_marker = shipment->marker != batch.marker;
  sender_.commit(batch.rows, shipment, [this, shipment](const std::exception_ptr& error) {
    if (!error && shipment->is_accepted()) {  // the batch is committed
      if (!shipment->marker.empty()) markers_.has_arrived(shipment->marker);
      finish_first();
    } else if (!error && shipment->needs_marker) {  // the rows are not idempotent, so send them with a marker
      options_.idempotent = omits_markers_ = false;
    } else if (!error && shipment->refused.empty()) {  // some rows need those of another sink first
      commit_order_.postpone(std::move(shipment->postponed));
    } else if (!error) {  // the destination has refused some rows
      fail_rows(shipment->refused);
    }
    note_result(error);
  });
}

// Asks the destination for its last marker, and drops the batches that have arrived.
void BatchOutbox::recover() {
  const bool has_markers =
      sender_.stores_markers() && (uses_markers() || (!batches_.empty() && !batches_.front().marker.empty()));
  wants_check_ = false;
  const auto compare = [this, has_markers](const std::string& found) {
    if (!has_markers) return;
    std::vector<std::string_view> waiting;
    for (const OutboxBatch& batch : batches_) {
      if (!batch.marker.empty()) waiting.push_back(batch.marker);
    }
    const bool is_in_doubt = !batches_.empty() && batches_.front().is_in_doubt;
    std::size_t arrived = markers_.compare(found, waiting, is_in_doubt, node_.name());
    if (arrived > 0) markers_.has_arrived(found);
    for (; arrived > 0; --arrived) finish_first();
  };
  sender_.recover(has_markers ? markers_.id() : "", compare,
                  [this](const std::exception_ptr& error) { note_result(error); });
}

// Tells the driver of an error of a call.
void BatchOutbox::note_result(const std::exception_ptr& error) {
  if (!error) return;
  if (is_outage(error)) return driver_.note_outage(error);
  if (has_source_run_ || has_ended_ || !batches_.empty() || input_of(node_).takes_emits)
    return driver_.note_failure(error);
  has_begun_ = false;  // the start of a source tries again, and would report the error a second time
}

// Removes the first batch, and releases the marks and emits that wait for it.
void BatchOutbox::finish_first() {
  if (open_ == &batches_.front()) open_ = nullptr;
  const std::size_t rows = batches_.front().rows->size();
  const bool is_continued = batches_.front().is_continued;
  batches_.pop_front();
  commit_order_.reset();
  is_awaited_ = is_awaited_ && !batches_.empty();
  driver_.note_progress();
  const Flight until_done(node_.graph());
  if (!is_continued) backlog_.left(node_);
  room_.remove(rows);
}

// Moves the postponed rows of the first batch into a second batch. Markers ascend, so all batches get new ones.
void BatchOutbox::divide_first() {
  OutboxBatch& first = batches_.front();
  OutboxBatch& second = *batches_.emplace(std::next(batches_.begin()), make_rows_());
  first.move_rows(commit_order_.postponed(), second);
  second.marker = first.marker;
  second.opened_at = first.opened_at;
  second.is_continued = std::exchange(first.is_continued, true);
  first.has_lost_rows = true;
  for (OutboxBatch& batch : batches_) {
    if (!batch.marker.empty()) give_marker(batch);
  }
  commit_order_.reset();
  driver_.step_soon();
}

// Retries refused rows, or gives them to the error policy.
void BatchOutbox::fail_rows(const Shipment::Refusals& refused) {
  OutboxBatch& batch = batches_.front();
  if (const auto pause = node_.pause_before_retry(refused.begin()->second, batch.retried)) return driver_.pause(*pause);
  std::vector<std::size_t> indices(refused.size());
  std::ranges::transform(refused, indices.begin(), [](const auto& entry) { return entry.first; });
  OutboxBatch failed{make_rows_()};
  batch.move_rows(indices, failed);
  sender_.note_failed_rows(refused, batch.stamps.empty());
  batch.has_lost_rows = true;
  batch.save = phase().next_save();
  if (batch.saved) batch.saved->change();
  driver_.note_progress();
  for (std::size_t i = 0; i < indices.size(); ++i) {
    Delivery delivery(std::move(failed.stamps[i]));
    node_.give_up(refused.at(indices[i]), failed.rows->take(i), delivery);
    report_when_over(node_, std::move(delivery));
  }
  room_.remove(refused.size());
}

}  // namespace penstock::detail
