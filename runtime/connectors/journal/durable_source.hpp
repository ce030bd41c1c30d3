// Makes a source with the option `durable`, which writes each message to a Journal on the disk before it confirms the
// message to its sender. The servers of net/ and from_mqtt() use it, because their peers cannot resend a confirmed
// message after a crash.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "penstock/codec.hpp"
#include "penstock/source.hpp"
#include "penstock/sources/from_coroutine.hpp"
#include "runtime/connectors/journal/journal.hpp"

namespace penstock::connectors {

// Creates the Receiver that appends the messages of the network to the journal. A Receiver (journal.hpp) is the part of
// the source that owns the connections.
template <class T>
using OpenReceiver = std::function<std::unique_ptr<Receiver>(Emitter<T> out, Journal& journal)>;

// Encodes an element as a message for Journal::append().
template <class T>
std::string message_of(const T& element) {
  std::string bytes;
  encode(element, bytes);
  return bytes;
}

// Returns a source that decodes and emits the messages of its journal.
// - `kind` is the name of the user's call, such as "from_mqtt".
// - Each start() calls `open` on the loop.
// - `starts_behind` says that older messages may wait at the sender. The source then counts as behind until the
//   receiver calls Emitter::set_caught_up().
// - persist() calls `when_loaded` if the source continues an earlier run.
template <class T>
Source<T> make_durable_source(const char* kind, const LoopRef& loop, Journal::AfterFailure after_failure,
                              OpenReceiver<T> open, bool starts_behind = false,
                              const std::function<void()>& when_loaded = {}) {
  const auto journal = std::make_shared<Journal>(kind, after_failure);
  auto body = [journal, open = std::move(open), starts_behind](Emitter<T> out) {
    if (starts_behind) out.set_caught_up(false);
    const auto emit = [out](const std::string& message) {
      T element;
      if (const absl::Status status = decode(message, element); !status.ok())
        throw Error("a message in the journal of '" + out.name() +
                    "' cannot be decoded: " + std::string(status.message()));
      return out.emit(std::move(element));
    };
    Journal::Host host{.name = out.name(),
                       .is_persisted = out.is_persisted(),
                       .loop = out.loop(),
                       .flight = [out] { return out.flight(); },
                       .is_closed = [out] { return out.is_closed(); },
                       .request_snapshot = [out] { out.request_snapshot(); },
                       .report = [out](std::exception_ptr error) { out.report(std::move(error)); }};
    return journal->run(
        std::move(host), [&open, out, &of = *journal] { return open(out, of); }, emit);
  };
  const auto saves = [journal, when_loaded](SavedState& saved) {
    journal->saves(saved);
    if (saved.is_loading() && when_loaded) when_loaded();
  };
  // With winds_down, close() waits for the coroutine, which still has to store and confirm what it has received.
  return detail::make_coroutine_source<T>(
      kind, std::move(body),
      {.loop = loop, .winds_down = true, .saves = saves, .has_own_position = true, .facts = {.can_be_durable = true}});
}

}  // namespace penstock::connectors
