#include "penstock/detail/sources/coroutine_source.hpp"

#include <asio/error.hpp>
#include <memory>
#include <system_error>
#include <unordered_set>
#include <vector>

#include "runtime/state/state_work.hpp"

namespace penstock::detail {
namespace {

bool is_abort(const std::exception_ptr& error) {
  try {
    std::rethrow_exception(error);
  } catch (const std::system_error& exception) {
    return exception.code() == asio::error::operation_aborted;
  } catch (...) {
    return false;
  }
}

// How often a source that winds down looks at its graph.
constexpr auto kWindDownLook = std::chrono::milliseconds{10};

class WindingDown {
 public:
  explicit WindingDown(Shared<Graph> graph) : graph_(std::move(graph)) { graph_->begin_wind_down(); }
  ~WindingDown() { graph_->end_wind_down(); }
  WindingDown(const WindingDown&) = delete;
  WindingDown& operator=(const WindingDown&) = delete;

 private:
  const Shared<Graph> graph_;
};

bool leads_to_a_join(NodeBase& source) {
  std::unordered_set<const NodeBase*> seen;
  std::vector<NodePtr> left = downstreams_of(source);
  while (!left.empty()) {
    const NodePtr node = std::move(left.back());
    left.pop_back();
    if (!seen.insert(node.get()).second) continue;
    if (node->inlets().size() > 1) return true;
    for (auto& next : downstreams_of(*node)) left.push_back(std::move(next));
  }
  return false;
}

}  // namespace

struct CoroutineNode::OwnPosition {
  // After stop(), a body may emit so many elements to get to its next position.
  static constexpr std::size_t kMostAfterStop = 65'536;

  std::string text() const {
    std::int64_t wide = 0;
    std::int32_t narrow = 0;
    std::string name;
    if ((signature == "i8" || signature == "u8") && decode_error(bytes, wide).empty()) return std::to_string(wide);
    if (signature == "i4" && decode_error(bytes, narrow).empty()) return std::to_string(narrow);
    if (signature == "s" && decode_error(bytes, name).empty()) return name;
    return bytes.empty() ? "" : "a value of type " + signature;
  }

  bool is_used = false;
  std::string signature;
  std::string (*signature_from)() = nullptr;
  std::string bytes;  // empty without a position
  std::size_t after_stop = 0;
};

CoroutineNode::CoroutineNode(NodeContext context, const char* kind, const Options& options)
    : NodeBase(std::move(context), kind),
      finite_(options.finite),
      winds_down_(options.winds_down),
      on_start_(options.on_start),
      on_stop_(options.on_stop),
      partitions_(options.partitions),
      saves_(options.saves),
      own_position_(options.has_own_position ? new OwnPosition : nullptr),
      is_ending_(std::make_shared<std::atomic<bool>>(false)) {
  if (options.loop) need_loop(options.loop);
}

CoroutineNode::~CoroutineNode() = default;

void CoroutineNode::saves(SavedState& saved) {
  if (saves_) saves_(saved);
  if (!own_position_) return;
  saved.text(own_position_->signature);
  saved.text(own_position_->bytes);
  if (saved.work().is_saving()) saved.work().changes->position = own_position_->text();
}

const std::string* CoroutineNode::position(std::string signature) {
  OwnPosition& own = *own_position_;
  own.is_used = true;
  if (own.bytes.empty()) return nullptr;
  if (own.signature == signature) return &own.bytes;
  throw Error("the position of '" + name() + "' has the type " + own.signature + ", and not " + signature +
              ". Use the old type, or drop the position with {.forget = {\"" + name() + "\"}}");
}

void CoroutineNode::set_position(std::string (*signature)(), std::string bytes) {
  OwnPosition& own = *own_position_;
  own.is_used = true;
  if (std::exchange(own.signature_from, signature) != signature) own.signature = signature();
  own.bytes = std::move(bytes);
  set_position_is_pending(false);
  if (!wanted_) interrupt(Flight(graph()));
}

void CoroutineNode::set_position_is_pending(bool is_pending) {
  if (saving() == nullptr || std::exchange(is_position_pending_, is_pending) == is_pending) return;
  saving()->set_position(is_pending ? Saving::Position::kPending : Saving::Position::kExact);
}

bool CoroutineNode::awaits_own_position() const {
  return own_position_ && is_position_pending_ && own_position_->after_stop < OwnPosition::kMostAfterStop;
}

void CoroutineNode::start_source() {
  if (on_start_) on_start_();
  has_failed_ = false;
  wanted_ = true;
  if (!outlet().downstreams().anybody_listens()) return stop_source();
  need_loop({}).post(
      while_alive([this, hold = GraphHold(graph()), flight = finite_ ? Flight(graph()) : Flight()]() mutable {
        begin(std::move(flight));
      }));
}

void CoroutineNode::end_before_coroutine(Delivery& delivery) {
  closing_ = delivery.hold();
  Delivery end;
  outlet().end_down(end);
  std::move(end).finish([on = context().domain->shared_loop(), close = delivery.hold(),
                         note = while_alive([this] { end_delivered_ = true; })](std::exception_ptr error) mutable {
    if (error) close.fail(std::move(error));
    on->post(std::move(note));
  });
}

asio::awaitable<void> CoroutineNode::wind_down(std::function<std::size_t()> unreleased, Duration longest_wait) {
  const WindingDown keeps_drain_waiting(graph());
  if (!std::exchange(stopped_, true)) wanted_ = false;  // it has failed, and a start() from now on runs it again
  TimePoint deadline{};
  for (std::size_t before = 0; unreleased() > 0 && !wanted_ && !life()->destroyed();) {
    stopping_ = {};  // otherwise the graph would always be busy
    const auto [busy, drain_waits] = graph()->activity();
    if (!busy && (drain_waits || end_delivered_)) break;
    const bool awaited = drain_waits || (life()->closed() && !end_delivered_);
    const std::size_t now = unreleased();
    if (std::exchange(before, now) != now || awaited) {
      deadline = loop()->now() + longest_wait;
    } else if (loop()->now() >= deadline) {
      break;
    }
    co_await wait_for(context().domain->shared_loop(), kWindDownLook);
  }
  stopping_ = Flight(graph());
}

bool CoroutineNode::ends_later(Delivery& delivery) {
  if (winds_down_ && running_) {
    end_before_coroutine(delivery);
    return true;
  }
  if (!finishing_) return false;
  end_ = delivery.hold();
  // A join may hold an element until its other source is closed, which the program does after this close().
  if (leads_to_a_join(*this)) hurry();
  return true;
}

void CoroutineNode::hurry() {
  if (std::exchange(hurries_, true)) return;
  if (auto wait = wait_.lock()) loop()->post([wait = std::move(wait)] { wait->complete(); });
}

void CoroutineNode::dismantle() {
  wanted_ = false;
  cancel({});
}

void CoroutineNode::report(std::exception_ptr error) {
  Delivery delivery;
  handle_error(std::move(error), delivery);
  report_when_over(*this, std::move(delivery));
}

void CoroutineNode::begin_emit() {
  if (life()->closed() && !finishing_) throw_aborted();
  emitting_ = true;
  failure_ = nullptr;
  if (own_position_ && own_position_->is_used) set_position_is_pending(true);
}

void CoroutineNode::report_failure(Delivery& delivery) {
  if (!delivery.immediate()) return;
  failure_ = delivery.take_error();
  if (failure_) graph()->report(failure_);
}

asio::awaitable<void> CoroutineNode::settle(Delivery delivery) {
  if (!delivery.immediate() && hurries_) {
    report_when_over(*this, std::move(delivery));
  } else if (!delivery.immediate()) {
    co_await over(std::move(delivery));
  } else if (in_a_row_ % kInARow == 0) {
    co_await yield_to(*loop());
  }
}

void CoroutineNode::end_emit() {
  emitting_ = false;
  // If the source was stopped in the meantime, throw here. Otherwise the next emit() would throw before it sends its
  // element, and the body could not tell which element was the last one sent.
  if (wanted_) return;
  if (!awaits_own_position()) return interrupt(Flight(graph()));
  ++own_position_->after_stop;
  stop(false);  // in case the body waits for something else
}

void CoroutineNode::throw_aborted() { throw std::system_error(asio::error::operation_aborted); }

void CoroutineNode::stop(bool cuts_emit_short) {
  wanted_ = false;
  if (loop() == nullptr) return;  // never started
  loop()->post(while_alive([this, cuts_emit_short, hold = GraphHold(graph()), flight = Flight(graph())]() mutable {
    if (wanted_) return;
    if (emitting_ && awaits_own_position()) return hurry();
    if (cuts_emit_short || !emitting_) interrupt(std::move(flight));  // otherwise emit() does
  }));
}

// If the previous run left an element in flight, this does nothing, and delivered() starts the coroutine later.
void CoroutineNode::begin(Flight flight) {
  if (running_ || delivering_ || !wanted_ || life()->closed()) return;
  auto self = life()->pin();
  if (!self) return;
  running_ = true;
  stopped_ = false;
  emitting_ = false;
  hurries_ = false;
  if (own_position_) own_position_->after_stop = 0;
  set_position_is_pending(false);
  cancel_.emplace();
  spawn(
      *loop(), run_body(),
      [this, self = std::move(self), hold = GraphHold(graph()),
       flight = std::move(flight)](std::exception_ptr error) mutable { ended(std::move(error), std::move(flight)); },
      cancel_->slot());
}

void CoroutineNode::interrupt(Flight flight) {
  if (!on_stop_ || life()->destroyed() || !outlet().downstreams().anybody_listens()) return cancel(std::move(flight));
  if (!running_ || stopped_ || finishing_) return;
  finishing_ = true;
  stopping_ = std::move(flight);
  on_stop_();
}

void CoroutineNode::cancel(Flight flight) {
  if (!running_ || stopped_) return;
  stopped_ = true;
  stopping_ = std::move(flight);
  cancel_->emit(asio::cancellation_type::terminal);
}

void CoroutineNode::ended(std::exception_ptr error, Flight flight) {
  const Flight stopping = std::move(stopping_);
  const Delivery closing = std::move(closing_);
  if (is_position_pending_) saving()->set_position(Saving::Position::kLost);
  running_ = false;
  if (std::exchange(finishing_, false) || stopped_ || life()->closed()) {
    if (error && !is_abort(error)) {
      has_failed_ = true;
      report(std::move(error));
    }
    if (end_ && !life()->destroyed()) outlet().end_down(*end_);
    end_.reset();
    if (wanted_ && !life()->destroyed()) begin(std::move(flight));  // restarted in the meantime
    return;
  }
  (error ? has_failed_ : *is_ending_) = true;
  wanted_ = false;
  if (error) return report(std::move(error));
  outlet().close();
  Delivery delivery;
  outlet().end_down(delivery);
  std::move(delivery).finish(
      [graph = graph(), flight = std::move(flight), is_ending = is_ending_](std::exception_ptr failed) {
        if (failed) graph->report(std::move(failed));
        *is_ending = false;
      });
}

void CoroutineNode::delivered() {
  delivering_ = false;
  // While the element is in flight, so that drain() waits for the coroutine too.
  if (!wanted_ && !awaits_own_position()) interrupt(Flight(graph()));
  if (!running_ && wanted_) begin(finite_ ? Flight(graph()) : Flight());
}

// Waits until the delivery is complete.
asio::awaitable<void> CoroutineNode::over(Delivery delivery) {
  return suspend([this, delivery = std::move(delivery)](std::shared_ptr<Wait> wait) mutable {
    wait->allow_cancellation([] {});
    delivering_ = true;
    wait_ = wait;
    const auto failure = std::make_shared<std::exception_ptr>();
    auto delivered = while_alive([this, failure, flight = Flight(graph())]() mutable {
      failure_ = std::move(*failure);
      this->delivered();
    });
    auto told = [wait = std::move(wait), on = context().domain->shared_loop(), graph = graph(), failure,
                 delivered = std::move(delivered)](std::exception_ptr error) mutable {
      *failure = error;
      if (error) graph->report(std::move(error));
      on->post([wait = std::move(wait), delivered = std::move(delivered)]() mutable {
        delivered();
        { const auto gone = std::move(delivered); }  // ends its flight
        wait->complete();
      });
    };
    std::move(delivery).finish(loop()->while_lasts(std::move(told)));
  });
}

}  // namespace penstock::detail
