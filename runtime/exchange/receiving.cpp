// The half of an Exchange (exchange.hpp) that receives the elements which all shards send to this one. The elements
// wait in the database of persist(), in batches called *letters*, which together are the *mail*. This file polls for
// new letters, checks that none is missing, and emits their elements and the smallest watermark of all senders.
//
// The letters from one shard to another are a *channel*, in which positions count bytes. A shard publishes how far it
// has *sent* in each channel from it, and how far it has *taken* (delivered) each channel to it.
#include <algorithm>
#include <utility>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/loop/coroutine.hpp"
#include "penstock/error.hpp"
#include "penstock/log.hpp"
#include "runtime/exchange/exchange.hpp"
#include "runtime/graph/errors/shortage.hpp"
#include "runtime/graph/graph_sources.hpp"
#include "runtime/state/lease.hpp"

namespace penstock::detail {

// The question and the result of one poll. The reader's thread fills it, and then the loop takes it.
struct Exchange::Answer {
  IncomingMail::Wanted wanted;
  MailPositions positions = {};
  std::vector<Letter> letters = {};
};

// Returns whether the exchange still polls. It may do so after its end, while another input keeps the graph running.
// Other shards that restart then announce their ends again, in letters without elements. A change of the number of
// shards waits until those letters are taken.
bool Exchange::is_listening() const { return !has_ended_ || (has_left_ && any_source_runs(*node_.graph())); }

// Takes the letters without elements that come after the end. next(true) holds back no sender that is ahead.
void Exchange::skip_empty_letters() {
  for (auto next = incoming_.next(true); next && next->records.empty(); next = incoming_.next(true))
    incoming_.advance(next->sender, 0);
}

// Reads the positions of all shards and the next letters on the reader's thread, and then continues on the loop. After
// an outage, the next poll tries again.
void Exchange::poll() {
  if (is_polling_ || !is_listening() || is_stopping()) return;
  is_polling_ = true;
  const auto answer = std::make_shared<Answer>(Answer{incoming_.wanted()});
  const auto ask = [answer, mailbox = reader_->mailbox, channel = channel_] {
    answer->positions = mailbox->look(channel);
    auto& [from, to] = answer->wanted;
    // Ask only for letters that were sent, so that take() can treat any gap as a loss.
    for (std::size_t i = 0; i < to.size(); ++i) to[i] = std::clamp(answer->positions.sent[i], from[i], to[i]);
    if (from != to) answer->letters = mailbox->fetch(channel, from, to);
  };
  const auto then = [this, answer](const std::exception_ptr& error) {
    is_polling_ = false;
    if (!is_listening()) return;
    // This condition updates is_in_outage_, and is true only at the beginning of an outage. A reshard gets no warning
    // here.
    if (!std::exchange(is_in_outage_, is_outage(error)) && is_in_outage_ && !is_shard_replaced(error))
      log(LogLevel::kWarning, "persist",
          "'" + node_.name() + "' waits for the end of an outage: " + text_of_cause(error));
    if (is_in_outage_) return;
    try {
      if (error) {
        fail(error);
      } else {
        take(*answer);
      }
    } catch (...) {
      fail(std::current_exception());
    }
    step();
  };
  reader_->thread.post(
      node_.context().domain->shared_loop(), ask,
      [then, life = node_.life()](const std::exception_ptr& error) { WhileAlive(life, [&] { then(error); })(); });
}

// Stores the result of a poll. Throws Error if a letter is damaged or missing.
void Exchange::take(Answer& answer) {
  note_positions(std::move(answer.positions));
  for (Letter& letter : answer.letters) {
    const std::size_t sender = letter.peer;
    if (!incoming_.add(std::move(letter))) refuse_channel(sender);
  }
  for (std::size_t sender = 0; sender < node_.shards_; ++sender) {
    if (incoming_.fetched(sender) < answer.wanted.to[sender]) refuse_channel(sender);
  }
}

// Stores how far the shards have sent and taken. Throws Error if that contradicts this shard's state, as when only one
// shard was restored from a backup.
void Exchange::note_positions(MailPositions positions) {
  const std::vector<std::uint64_t> sent = outgoing_.sent();
  if (positions.sent[shard_] > sent[shard_]) refuse_channel(shard_);
  for (std::size_t peer = 0; peer < sent.size(); ++peer) {
    if (positions.taken[peer] > sent[peer] || !incoming_.note_sent(peer, positions.sent[peer])) refuse_channel(peer);
  }
  outgoing_.note_taken(positions.taken);
  peers_ = std::move(positions);
}

void Exchange::refuse_channel(std::size_t shard) const {
  throw Error("the shuffle data of '" + node_.name() + "' between shard " + std::to_string(shard_) + " and shard " +
              std::to_string(shard) +
              " is missing or damaged, or does not fit their states. Shards that exchange elements cannot be put back "
              "or reset one by one. Restore all of Penstock's tables from one backup, or start again with another "
              ".name");
}

// Only a change of the number of shards needs equal watermarks. At other times, the exchange waits for its senders.
EventNanos Exchange::due_watermark() const {
  return std::max(incoming_.watermark(), is_draining() ? incoming_.passed_elsewhere() : kUntimed);
}

// Returns whether the stream can take mail now. A join pauses the sources of an input that it cannot use yet. The mail
// brings the same input from other shards, so it also waits while all sources before the exchange are paused. That does
// not apply if an exchange has too much outgoing mail, and so may have paused the sources itself.
bool Exchange::may_deliver() {
  if (is_delivering_ || full_successors_ > 0) return false;
  has_begun_ = has_begun_ || has_input_ended_ || takes_emits_ || any_source_runs(*node_.graph());
  const bool is_paused_by_join = !throttles_.empty() && std::ranges::all_of(throttles_, &SourceThrottle::is_paused) &&
                                 std::ranges::none_of(all_, &Exchange::is_full_);
  // A reshard pauses all sources and needs an empty mailbox, so mail is delivered then in spite of the pause.
  return is_draining() || (has_begun_ && !is_paused_by_join);
}

// Delivers the watermark if it has advanced, and otherwise the next records. Returns false if there is nothing to do
// now.
bool Exchange::deliver_next() {
  if (!may_deliver()) return false;
  if (const EventNanos watermark = due_watermark(); watermark > passed_) {
    passed_ = watermark;
    Delivery delivery;
    node_.pass_down(Mark::watermark(watermark), delivery);
    wait_for(std::move(delivery));
    return true;
  }
  const std::optional<IncomingMail::Reading> reading = incoming_.next(!aligns_senders_ || is_draining());
  if (reading) deliver_records(*reading);
  return reading.has_value();
}

// Emits the elements of a letter, or merges its partial aggregates into the window after the exchange. The letter's
// signature, a hash of the type of its records, tells which of the two it has. The function stops early at
// back-pressure, or when the loop needs time for other work.
void Exchange::deliver_records(const IncomingMail::Reading& reading) {
  const bool has_partials = reading.signature == partial_signature_;
  const auto refuse = [&] {
    throw Error(
        "shard " + std::to_string(reading.sender) + " has sent shuffle data that '" + node_.name() +
        "' cannot read, because the type of its elements or the aggregate after it has changed. Run the old "
        "program in all shards, and empty the shuffle data with `penstock state reshard --force` before you change it");
  };
  if (!reading.records.empty() && !has_partials && reading.signature != element_signature_) refuse();

  Decoder in(reading.records);
  const Loop& loop = *node_.loop();
  is_pushing_ = true;
  while (in.left() > 0) {
    Delivery delivery;
    if (!(has_partials ? node_.partials_->merge_next(in, delivery) : node_.push_next(in, delivery))) refuse();
    if (!delivery.immediate_success()) {
      wait_for(std::move(delivery));
      break;
    }
    if (full_successors_ > 0 || is_time_to_yield(loop)) break;
  }
  is_pushing_ = false;
  incoming_.advance(reading.sender, reading.records.size() - in.left());
}

void Exchange::wait_for(Delivery delivery) {
  if (report_if_over(node_, delivery)) return;
  is_delivering_ = true;
  finish_later(node_, std::move(delivery), [this] {
    is_delivering_ = false;
    step();
  });
}

}  // namespace penstock::detail
