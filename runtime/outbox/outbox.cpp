// The *outbox* of transactional(), which keeps a sink's rows until a snapshot has them. The rows between two barriers
// are one batch, which is committed with a marker (marker.hpp), and only in a durable form. README.md explains why.
#include "penstock/detail/outbox/outbox.hpp"

#include <algorithm>
#include <cstdint>
#include <list>
#include <string_view>
#include <utility>
#include <vector>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "penstock/detail/state/saved_table.hpp"
#include "penstock/log.hpp"
#include "penstock/transactional_sink.hpp"
#include "runtime/graph/errors/shortage.hpp"
#include "runtime/graph/graph_sources.hpp"
#include "runtime/graph/topology/topology.hpp"
#include "runtime/outbox/commit_driver.hpp"
#include "runtime/outbox/commit_order.hpp"
#include "runtime/outbox/marker.hpp"
#include "runtime/outbox/outbox_room.hpp"
#include "runtime/outbox/sender.hpp"
#include "runtime/state/reshard/reshard_spec.hpp"
#include "runtime/state/snapshot_access.hpp"
#include "runtime/state/state_context.hpp"
#include "runtime/state/state_spec.hpp"

namespace penstock::detail {
namespace {

constexpr std::size_t kLetInEachTick = 1000;  // the elements that on_tick() lets into a full outbox

// Keeps the batches of one sink, and sends them in order, one at a time. Only the last batch may take further elements.
// Without persist(), or with at_once, batches have no marker and do not wait for a snapshot. After an error that
// waiting does not mend, the outbox *halts* until a source starts again. It runs on the node's loop.
class BatchOutbox final : public PeerOutbox, CommittingSink {
 public:
  BatchOutbox(NodeBase& node, std::shared_ptr<Destination> to, const OutboxOptions& options, MakeRows make_rows)
      : node_(node),
        options_(options),
        make_rows_(make_rows),
        room_(node_, options.max_rows),
        markers_(options.markers_expire),
        driver_(node, *this, to->kind(), options.reconnect),
        sender_(node, driver_, std::move(to)) {}
  ~BatchOutbox() override { release_tokens(); }
  BatchOutbox(const BatchOutbox&) = delete;
  BatchOutbox& operator=(const BatchOutbox&) = delete;

  void start() override {
    node_.need_loop({});
    watcher_ = std::make_shared<SourceWatcher>(*this);
    node_.graph()->watch_for(Graph::Change::kSources, watcher_);
  }

  OutboxRows* open_rows(Delivery& delivery) override {
    if (!has_begun_) [[unlikely]]
      begin();
    if (halt_ && !keeps_while_halted(delivery)) [[unlikely]]
      return nullptr;
    room_.check();
    if (open_ == nullptr) open_batch();
    if (open_->stamps.size() == open_->stamps.capacity()) open_->stamps.reserve(2 * open_->stamps.size() + 1);
    return open_->rows.get();
  }

  void added(Delivery& delivery) override {
    open_->stamps.push_back(halt_ ? Stamp() : delivery.stamp());
    if (halt_) return room_.add_loaded(1);  // only a snapshot takes this row, so its emit() does not wait
    room_.add(delivery);
    const std::size_t rows = open_->stamps.size();
    if (room_.is_full() || rows == half()) driver_.step_soon();              // the driver may now ask for a snapshot
    if (open_->marker.empty() && rows >= (half() + 1) / 2) open_ = nullptr;  // closes it at a quarter of max_rows
  }

  bool keeps(Mark mark, Delivery& delivery) override {
    if (!mark.is_probe() && !(mark.is_barrier() && options_.at_once && last_is_at_once())) return false;
    wait_for_batches(mark, delivery);
    return true;
  }

  void end(Delivery& delivery) override {
    begin();
    has_ended_ = true;
    if (!halt_ && (wants_check_ || phase().is_busy())) ends_.push_back(delivery.hold());
    wait_for_batches(kEndMark, delivery);
  }

  void before_exit(Delivery& delivery) override {
    driver_.note_exit();
    wait_for_batches(Mark::probe(), delivery);
  }

  void saves(SavedState& saved, std::size_t slot) override {
    if (is_merging(saved)) {        // the former shards' rows have arrived, and this shard gets a new id
      Markers(false).saves(saved);  // reads past the markers of a former shard
      warns_of_flush_ = has_saved_flush_ = saved.flag(false) || has_saved_flush_;
      return;
    }
    if (saved.is_saving()) {
      has_saved_flush_ =
          has_saved_flush_ || (phase().has_seen_last() && (!options_.avoids_repeats || has_flushed_rows_));
      driver_.note_save(snapshot_of(saved));
      room_.stop_letting_in();
      if (open_ != nullptr && !open_->marker.empty()) open_ = nullptr;  // the barrier closes the batch
    }
    markers_.saves(saved);
    offer_reshard_mode(saved, ReshardMode::kMerged);
    for (const OutboxBatch& batch : batches_) {
      if (!batch.marker.empty()) markers_.delay_reshard_until(saved, batch.marker);
    }
    if (StateSpec* const spec = spec_of(saved)) {
      spec->checks_lease = true;  // the Sender checks before each call that no other copy has taken over
      spec->health_probe = sender_.health_probe();
    }
    if (saved.is_saving() && snapshot_of(saved).is_first()) sender_.join(context_of(saved), markers_.id());
    has_saved_flush_ = saved.flag(has_saved_flush_);
    const auto transfer = [&](OutboxBatch* batch) {
      saved.text(batch->marker);
      batch->rows->transfer(saved, slot);
    };
    table_.saves(saved, batches_.size(), transfer, [&] {  // saves the batches; the lambda loads one
      OutboxBatch& batch = batches_.emplace_back(make_rows_());
      batch.saved.emplace(table_, &batch);
      transfer(&batch);
      saved.require(!batch.marker.empty());
      batch.opened_at = Markers::time_in(batch.marker);
      CommitOrder::advance_clock_to(batch.opened_at);
      batch.stamps.resize(batch.rows->size());
      batch.is_in_doubt = true;
      room_.add_loaded(batch.rows->size());
    });
    if (!saved.is_loading()) return;
    warns_of_flush_ = has_saved_flush_;
    batches_.sort(
        [](const auto& a, const auto& b) { return Markers::number_in(a.marker) < Markers::number_in(b.marker); });
  }

  void dismantle() override {
    release_tokens();
    room_.let_in(0);
    ends_.clear();
    backlog_.abandon();
  }
  std::size_t waiting_rows() const override { return room_.size(); }
  NodeBase::Holdup holdup() const override {
    if (backlog_.empty() && !phase().is_busy()) return {};
    if (!commit_order_.postponed().empty()) return {.why = "waits for the rows of another sink", .from_outside = true};
    return {.why = may_send() ? "waits until its rows are committed" : "waits for a snapshot", .from_outside = true};
  }

 private:
  // Makes the outbox begin its work when a source starts, also after a halt.
  struct SourceWatcher : GraphWatcher {
    explicit SourceWatcher(BatchOutbox& own)
        : outbox(&own), life(own.node_.life()), loop(own.node_.context().domain->shared_loop()) {}
    void wake() override {
      if (const auto alive = loop.lock()) alive->post(WhileAlive(life, [own = outbox] { own->on_sources_changed(); }));
    }
    BatchOutbox* outbox;
    Shared<NodeLife> life;
    std::weak_ptr<Loop> loop;
  };

  // Connects to the destination, after the first snapshot of persist(), the start of a source, or the first element.
  void begin() {
    if (std::exchange(has_begun_, true)) return;
    if (options_.needs_persist && node_.snapshotter() == nullptr)
      return halt(
          std::make_exception_ptr(Error("'" + node_.name() + "' writes exactly once, so its graph needs persist()")));
    drop_arrived();
    for (const OutboxBatch& batch : batches_) {
      if (!batch.is_continued) backlog_.entered(node_.graph());  // marks wait for these batches
    }
    wants_check_ = true;
    driver_.step();
  }

  void on_sources_changed() {
    room_.note_rows();  // a Dashboard may have come after the loaded rows
    if (!any_source_runs(*node_.graph())) return;
    has_source_run_ = true;
    if (is_active() || node_.life()->is_interrupted()) return;  // otherwise begin now, or again after a halt
    driver_.restart();
    halt_ = nullptr;
    has_begun_ = false;
    begin();
  }

  const CommitPhase& phase() const { return driver_.phase(); }
  bool is_active() const { return has_begun_ && !halt_; }
  std::size_t half() const { return (room_.limit() + 1) / 2; }
  bool uses_markers() const override { return node_.snapshotter() != nullptr && !options_.at_once; }
  bool last_is_at_once() const { return !batches_.empty() && batches_.back().marker.empty(); }  // no marker
  bool may_send() const override {
    return batches_.empty() || batches_.front().marker.empty() || omits_markers_ ||
           phase().is_durable(batches_.front().save);
  }

  void give_marker(OutboxBatch& batch) {  // also makes the batch a part of the next snapshot
    batch.marker = markers_.next(batch.opened_at);
    batch.save = phase().next_save();
    batch.saved.emplace(table_, &batch);
  }

  void open_batch() {
    OutboxBatch& batch = batches_.emplace_back(make_rows_());
    open_ = &batch;
    batch.opened_at = CommitOrder::advance_clock();
    has_flushed_rows_ = phase().has_seen_last();
    if (!halt_) backlog_.entered(node_.graph());
    if (uses_markers()) give_marker(batch);
    driver_.step_soon();
    if (!std::exchange(warns_of_flush_, false)) return;
    has_saved_flush_ = false;
    if (input_of(node_).may_store) driver_.warn_of_earlier_flush();
  }

  // Drops the loaded batches that have arrived. A snapshot that was amended with a later marker still has them.
  void drop_arrived() {
    if (markers_.arrived().empty()) return;
    for (; std::ranges::count(batches_, markers_.arrived(), &OutboxBatch::marker) > 0; batches_.pop_front())
      room_.remove(batches_.front().rows->size());
  }

  void wait_for_batches(Mark mark, Delivery& delivery) {  // passes the mark on when the present batches are done
    if (mark.is_barrier() || last_is_at_once()) open_ = nullptr;
    is_awaited_ = is_awaited_ || !backlog_.empty();
    if (!backlog_.empty()) driver_.step_soon();
    backlog_.pass(node_, mark, delivery);
  }

  // ---- for the other outboxes ----

  const CommitOrder& commit_order() const override { return commit_order_; }
  const std::list<OutboxBatch>& batches() const override { return batches_; }
  bool is_independent() const override { return options_.independent; }
  bool is_halted() const override { return halt_ != nullptr; }
  void close_batch() override { open_ = nullptr; }
  void ask_for_snapshot() override { is_awaited_ = true; }

  // ---- for the driver ----

  bool needs_snapshot() const { return !may_send() || commit_order_.waits_for_snapshot(); }
  bool is_blocked() const { return !may_send() && !phase().is_busy(); }
  bool needs_no_further_snapshot() const {  // an idempotent sink may send its last rows without markers
    return options_.idempotent && phase().is_after_last() && (!options_.avoids_repeats || has_flushed_rows_);
  }

  void advance() override {
    if (!has_begun_) return;
    if (is_blocked() && driver_.is_forbidden()) return;  // the needed snapshot will never come
    if (is_blocked() && needs_no_further_snapshot()) omits_markers_ = true;
    if (sender_.is_ready()) call_destination();
  }

  Uncommitted uncommitted() const override {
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

  void settle() override {
    if (!is_active()) return;
    if (room_.is_full() && phase().awaits_barrier() && needs_snapshot()) room_.let_in(SIZE_MAX);
    if (!phase().is_busy()) ends_.clear();
  }

  void give_up(CommitPhase::Verdict why) override {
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
  void on_tick() override {
    if (!halt_ && room_.is_full() && needs_snapshot() && !phase().awaits_barrier() &&
        node_.snapshotter()->coordinator().waits_for_barriers())
      room_.let_in(kLetInEachTick);
  }

  void on_snapshot_over() override { begin(); }

  // ---- calls of the destination ----

  void call_destination() {  // begins the next call: recover() if that is due, or else a commit of the first batch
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

  void recover() {  // asks the destination for its last marker, and drops the batches that have arrived
    const bool has_markers = uses_markers() || (!batches_.empty() && !batches_.front().marker.empty());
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

  void note_result(const std::exception_ptr& error) {  // tells the driver of an error of a call
    if (!error) return;
    if (is_outage(error)) return driver_.note_outage(error);
    if (has_source_run_ || has_ended_ || !batches_.empty() || input_of(node_).takes_emits)
      return driver_.note_failure(error);
    has_begun_ = false;  // the start of a source tries again, and would report the error a second time
  }

  void finish_first() {  // removes the first batch, and releases the marks and emits that wait for it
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
  void divide_first() {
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

  void fail_rows(const Shipment::Refusals& refused) {  // retries refused rows, or gives them to the error policy
    OutboxBatch& batch = batches_.front();
    if (const auto pause = node_.pause_before_retry(refused.begin()->second, batch.retried))
      return driver_.pause(*pause);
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

  // ---- after an error that waiting does not mend ----

  // Stops the sources. `error` is null if it has been reported. Snapshots still get the batches that have markers.
  void halt(const std::exception_ptr& error) {
    const Flight until_done(node_.graph());
    halt_ = std::make_exception_ptr(
        Unavailable(error ? text_of_cause(error) : "'" + node_.name() + "' has stopped, because its graph has"));
    fails_emits_ = input_of(node_).takes_emits;
    sender_.reset();
    commit_order_.reset();
    driver_.halt(error);
    release_tokens();
    open_ = nullptr;
    std::size_t dropped = 0;
    for (; last_is_at_once(); batches_.pop_back()) dropped += batches_.back().rows->size();  // no snapshot has them
    if (dropped > 0 && node_.snapshotter() != nullptr) node_.snapshotter()->element_is_lost(halt_);
    while (!backlog_.empty()) backlog_.left(node_);  // releases the waiting marks
    is_awaited_ = false;
    room_.add_abandoned(dropped);
    room_.remove(dropped);
    room_.let_in(0);
    ends_.clear();
  }

  // Returns whether to keep the element. Those that were in flight when the sources stopped cause no further errors.
  bool keeps_while_halted(Delivery& delivery) {
    delivery.token().mark_not_done();
    if (!fails_emits_ && !uses_markers()) room_.add_abandoned(1);
    if (fails_emits_) {
      node_.give_up(halt_, {}, delivery);
    } else if (uses_markers()) {
      return true;
    } else if (node_.snapshotter() != nullptr) {
      node_.snapshotter()->element_is_lost(halt_);
    }
    return false;
  }

  void release_tokens() {  // tells the sources that these elements are not done
    for (OutboxBatch& batch : batches_) {
      for (Stamp& stamp : batch.stamps) std::exchange(stamp.token, {}).mark_not_done();
    }
  }

  NodeBase& node_;
  OutboxOptions options_;
  const MakeRows make_rows_;
  SavedTable<OutboxBatch*> table_;
  std::list<OutboxBatch> batches_;
  OutboxBatch* open_ = nullptr;  // the last batch, while it takes elements
  Backlog backlog_;              // counts the batches, except after a halt
  OutboxRoom room_;
  Markers markers_;
  CommitOrder commit_order_{node_, *this};
  std::shared_ptr<SourceWatcher> watcher_;
  std::vector<Delivery> ends_;     // the ends that wait for the first recover()
  std::exception_ptr halt_;        // while halted, the error for further elements
  bool has_begun_ = false;         // see begin()
  bool has_source_run_ = false;    // a source has started, so a failed call is an error even without rows
  bool has_ended_ = false;         // the end of the stream has come
  bool wants_check_ = false;       // recover() is due, also without rows
  bool is_awaited_ = false;        // a mark waits for the batches
  bool omits_markers_ = false;     // set after the last snapshot of an idempotent sink
  bool has_flushed_rows_ = false;  // the newest batch was opened after the last snapshot, at the end of the input
  bool has_saved_flush_ = false;   // saved: the rows that the end of an input has flushed may have been written
  bool warns_of_flush_ = false;    // an earlier run has set that flag, so the next batch logs a warning
  bool fails_emits_ = false;       // while halted, elements fail, because they may come from emit()
  CommitDriver driver_;
  Sender sender_;  // destroyed first, which ends its call
};

}  // namespace

Outbox* Outbox::make(NodeBase& node, std::shared_ptr<Destination> to, const OutboxOptions& options,
                     MakeRows make_rows) {
  return new BatchOutbox(node, std::move(to), options, make_rows);
}

void check_outbox(const Destination* to, const OutboxOptions& options) {
  if (to == nullptr) throw Error("transactional(): the sink is null");
  const std::string call = std::string(to->kind()) + "()";
  options.max_rows.at_least(1, (call + ": max_rows").c_str());
  check_reconnect(call.c_str(), options.reconnect);
}

}  // namespace penstock::detail
