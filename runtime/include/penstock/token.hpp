// Token: travels with an element and notifies you when nothing references the element any more.
//
// The callback runs once, when no node, queue, worker or sink holds the element or a value computed from it. This
// happens when the element has left the last sink, when a node dropped it (filter, unique, an error), or when its graph
// was destroyed.
//
// To acknowledge or commit an element, use Token::with_result(). Its callback also learns whether the element is done:
// an element that failed because of an outage (error.hpp) is not. Neither is one that a sink was still sending when it
// was destroyed, or that waited in a zip() when another input ended. `from_kafka` commits offsets this way.
//
// Windows and joins hold the tokens of all their elements. Of Kafka messages, a window in event time or a total needs only
// the earliest token of each partition. Each item of flatten() holds the token of its range.
//
// Errors: the callback must not throw.
//
// Thread safety: copies are cheap and share one callback. Different threads may use different copies at the same time,
// but not the same object, as with std::shared_ptr. The callback runs on the thread that releases the last copy.
//
// Example:
//
//   source.emit(message, penstock::Token([offset] { acknowledge(offset); }));
#pragma once

#include <atomic>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"

namespace penstock {
namespace detail {
struct TokenState;
}

// Notifies you when nothing references an element any more.
class Token {
 public:
  // An empty token, without a callback.
  Token() = default;
  // Calls `released` once, when the last copy of the token is destroyed. It must not throw.
  explicit Token(absl::AnyInvocable<void()> released);
  // The same, and `done` is false after mark_not_done().
  static Token with_result(absl::AnyInvocable<void(bool done)> released);

  // Combines tokens into one that holds all of them. Empty tokens are ignored.
  static Token join(std::vector<Token> tokens);
  // Combines two tokens into one that holds both. Empty tokens are ignored.
  static Token join(Token a, Token b);

  Token(const Token& other) : state_(other.state_) {
    if (state_ != nullptr) acquire();
  }
  Token(Token&& other) noexcept : state_(std::exchange(other.state_, nullptr)) {}
  Token& operator=(Token other) noexcept {
    std::swap(state_, other.state_);
    return *this;
  }
  ~Token() {
    if (state_ != nullptr) release();
  }

  // Whether the token is not empty.
  explicit operator bool() const { return state_ != nullptr; }

  // Records that the element was not delivered, and is not at fault. This applies to all tokens that were joined into
  // this one. Nodes call it when an element fails because of an outage.
  void mark_not_done() const;

 private:
  friend detail::TokenState;
  void acquire() const;
  void release();

  detail::TokenState* state_ = nullptr;
};

}  // namespace penstock
