// A source cannot always stop at once. It may first have to reach a position that a snapshot can save, or to emit
// elements that it has already accepted from a peer. This file decides how the coroutine of a source starts and stops.
//
// It is a pure state machine, so tests can try each event in each phase. CoroutineNode reports the events to handle(),
// and carries out the action that handle() returns.
#pragma once

#include <cstdint>

namespace penstock::detail {

enum class SourcePhase : std::uint8_t {
  kIdle,  // there is no coroutine
  kRunning,
  kSeekingPosition,  // the source was stopped, and emits until its next position()
  kFinishing,        // the source was stopped, and emits the elements that it has accepted
  kCancelled,        // the coroutine was cancelled, and has not returned yet
  kWindingDown,      // the source emits nothing more, and waits for its last tokens
};

enum class SourceEvent : std::uint8_t {
  kStart,
  kStopBeforePosition,  // a stop while the last position() does not cover the last element
  kStopWithBacklog,     // a stop of a source that has an on_stop function, while a node downstream listens
  kCancel,              // any other stop
  kWindDown,            // the coroutine calls wind_down() to wait for its tokens
  kReturn,              // the coroutine has ended, possibly with an exception
};

enum class SourceAction : std::uint8_t {
  kNone,
  kSpawn,       // start the coroutine
  kHurry,       // emit() no longer waits for deliveries
  kCallOnStop,  // call the source's on_stop function, which stops accepting input
  kCancel,
  kGiveUp,     // the source has failed, so only a later start() runs it again
  kEndStream,  // end the stream, because the coroutine has ended by itself
  kEndRun,     // leave the stream open for the next start()
};

struct SourceStep {
  SourcePhase phase;
  SourceAction action;
  bool operator==(const SourceStep&) const = default;
};

// Returns the next phase, and the action that the node must carry out.
constexpr SourceStep handle(SourcePhase phase, SourceEvent event) {
  using Phase = SourcePhase;
  using Action = SourceAction;
  const SourceStep ignored{phase, Action::kNone};
  if (phase == Phase::kIdle)
    return event == SourceEvent::kStart ? SourceStep{Phase::kRunning, Action::kSpawn} : ignored;
  const bool takes_input = phase == Phase::kRunning || phase == Phase::kSeekingPosition;
  const bool emits = takes_input || phase == Phase::kFinishing;
  switch (event) {
    case SourceEvent::kStart:
      return ignored;
    case SourceEvent::kStopBeforePosition:
      return {takes_input ? Phase::kSeekingPosition : phase, emits ? Action::kHurry : Action::kNone};
    case SourceEvent::kStopWithBacklog:
      return takes_input ? SourceStep{Phase::kFinishing, Action::kCallOnStop} : ignored;
    case SourceEvent::kCancel:
      return emits ? SourceStep{Phase::kCancelled, Action::kCancel} : ignored;
    case SourceEvent::kWindDown:
      return {Phase::kWindingDown, emits ? Action::kGiveUp : Action::kNone};
    case SourceEvent::kReturn:
      break;
  }
  return {Phase::kIdle, takes_input ? Action::kEndStream : Action::kEndRun};
}

}  // namespace penstock::detail
