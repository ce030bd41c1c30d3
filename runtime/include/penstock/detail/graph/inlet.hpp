// The inputs of nodes.
#pragma once

#include <any>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <type_traits>
#include <utility>
#include <vector>

#include "penstock/detail/graph/delivery.hpp"
#include "penstock/detail/graph/graph.hpp"
#include "penstock/detail/graph/mark.hpp"
#include "penstock/detail/graph/passing.hpp"
#include "penstock/detail/graph/upcoming.hpp"
#include "penstock/detail/owned.hpp"

namespace penstock::detail {

class NodeBase;
class OutletBase;
class Upstreams;
struct StoredType;

// An element of any type, with its operations.
struct AnyElement {
  void* value;
  bool may_move;  // otherwise the value is const
  std::any (*to_any)(void* value, bool may_move);
  void (*push)(Upstreams& inlet, const std::any& element, Delivery& delivery);
};

// The streams that are connected to an inlet, and the number of those that have ended.
class Upstreams {
 public:
  Upstreams();
  Upstreams(const Upstreams&) = delete;
  Upstreams& operator=(const Upstreams&) = delete;

  // Takes a mark from an upstream. The end reaches the node when all upstreams have ended.
  void pass(Mark mark, NodeBase& from, Delivery& delivery);
  // An upstream or a dead-letter edge has ended, and no longer holds the watermark back.
  void stop_counting(NodeBase& from, Delivery& delivery);
  // Lets a probe wait behind the elements in the node. Call it on the node's loop, if it has one.
  void take_probe(Mark probe, Delivery& delivery);
  // Gives the end to the node, although its upstreams in a cycle have not ended yet.
  void end_early(Delivery& delivery);
  // Gives a mark to the node. No element waits before it any more.
  void arrive(Mark mark, Delivery& delivery);
  // The last watermark that has arrived. Call it on the node's thread.
  EventNanos input_watermark() const;
  bool is_over() const { return end_has_arrived_ && !open(); }
  // The same, except that it is false after an early end, while elements may still come round a cycle.
  bool is_exhausted() const { return end_has_arrived_ && ended_ >= upstreams_; }
  // See runtime/graph/passage.hpp.
  struct Passage;
  Passage& passage();
  Passage* passage_if_any() const { return passage_.get(); }
  // For a new node. Ends the stream, on the node's thread, if all upstreams had ended before they were connected.
  void end_if_all_had_ended();
  // The number of upstreams that had not ended when they were connected. Thread-safe.
  int upstreams() const { return upstreams_; }
  // Whether an upstream has not ended yet. Thread-safe.
  bool open() const { return upstreams_ > ended_ && !has_ended_early_; }

  // Whether all upstreams were disconnected and none was connected since. Thread-safe.
  bool deserted() const { return deserted_; }
  // Whether the node with this id was the last upstream to be disconnected.
  bool deserted_by(std::uint64_t id) const;
  // Called when the inlet has lost its last upstream, on any thread.
  virtual void tell_deserted() {}

  // The node that owns this inlet.
  virtual NodeBase& node() = 0;

  // Called when a mark reaches the node, after all retries. A node that queues elements overrides it: see Backlog. By
  // default, the end goes to end_now() and a watermark to NodeBase::on_watermark(), and the mark is passed on.
  virtual void mark_now(Mark mark, Delivery& delivery);
  virtual void end_now(Delivery& delivery);
  // Takes a hint: see upcoming.hpp. A node with keys calls prefetch_keys(), and one that passes its elements on
  // unchanged calls prefetch_down().
  virtual void prefetch_for(const Upcoming& /*next*/) {}

  // If the upstream ended before, `counted` is false. Removing an upstream never ends the inlet, because another
  // one may replace it.
  void add_upstream(OutletBase& from, bool counted) PENSTOCK_REQUIRES(shape_mutex());
  // If it is connected several times, removes the newest connection.
  void remove_upstream(OutletBase& from, bool counted, bool had_ended) PENSTOCK_REQUIRES(shape_mutex());
  std::vector<OutletBase*> from() const PENSTOCK_REQUIRES(shape_mutex());  // in the order of connecting

  // The number of streams and dead-letter edges that lead here.
  std::size_t feeders() const PENSTOCK_REQUIRES(shape_mutex());
  bool is_fed() const PENSTOCK_REQUIRES(shape_mutex()) { return feeders() > 0; }

  // Whether this inlet needs elements. See Downstreams::anybody_listens().
  bool listens() const PENSTOCK_REQUIRES(shape_mutex()) { return listens_; }
  void set_listens(bool listens) PENSTOCK_REQUIRES(shape_mutex()) { listens_ = listens; }

  // The nodes whose errors come here.
  std::vector<NodeBase*> dead_letters_of() const PENSTOCK_REQUIRES(shape_mutex());
  void add_dead_letter_of(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex());
  void remove_dead_letter_of(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex());

  // The type of the elements, for a node where streams meet. Null if nothing has set it.
  using RecordedType = StoredType (*)();
  RecordedType recorded_type() const PENSTOCK_REQUIRES(shape_mutex());
  void set_recorded_type(RecordedType type);

  // Whether the node was destroyed and accepts no more elements.
  bool destroyed() const { return destroyed_.load(std::memory_order_relaxed); }
  void set_destroyed() { destroyed_ = true; }

  // Passes the element to the node. If that fails, applies a policy that needs the element, such as a retry. Out of
  // line, so that the compiler does not generate it for each type of node.
  [[gnu::cold]] void take_carefully(const AnyElement& element, Delivery& delivery) noexcept;
  // Pushes the element, and returns the error of the node instead of applying its policy.
  std::exception_ptr attempt(decltype(AnyElement::push) push, const std::any& element, Delivery& delivery);
  // Whether attempt() has called push(). It returns true only once, because the node may push further elements.
  bool is_attempt() { return std::exchange(attempting_, false); }

 protected:
  ~Upstreams();

  // Calls `action` on the node's thread, unless another stream has been connected by then.
  void while_deserted(void (*action)(Upstreams& inlet, Delivery& delivery));

 private:
  struct More;
  void upstream_ends(NodeBase& from, Delivery& delivery);
  void pass_after_retries(Mark mark, Delivery& delivery);
  More& more() PENSTOCK_REQUIRES(shape_mutex());

  std::atomic<int> upstreams_{0};  // atomic, because any thread may call connect()
  std::atomic<int> ended_{0};
  std::atomic<bool> destroyed_{false};
  std::atomic<bool> deserted_{false};
  std::atomic<bool> has_ended_early_{false};  // until all upstreams have ended too
  bool attempting_ = false;
  bool end_has_arrived_ = false;
  bool listens_ PENSTOCK_GUARDED_BY(shape_mutex()) = true;
  OutletBase* first_from_ PENSTOCK_GUARDED_BY(shape_mutex()) = nullptr;
  Owned<More> more_ PENSTOCK_GUARDED_BY(shape_mutex());  // usually null, because most inlets have one upstream
  Owned<Passage> passage_;                               // null until an element fails or a watermark comes
};

// Accepts elements of type T, on the graph's loop, or on the emitting thread if there is no loop. push() does not
// throw: errors go to the delivery.
template <class T, Passing = kPassing<T>>
class Inlet;

template <class T>
class Inlet<T, Passing::kRegister> : public Upstreams {
 public:
  virtual void push(T value, Delivery& delivery) noexcept = 0;

 protected:
  ~Inlet() = default;
};

template <class T>
class Inlet<T, Passing::kReference> : public Upstreams {
 public:
  virtual void push(const T& value, Delivery& delivery) noexcept = 0;
  virtual void push(T&& value, Delivery& delivery) noexcept = 0;

 protected:
  ~Inlet() = default;
};

template <class T>
class Inlet<T, Passing::kMove> : public Upstreams {
 public:
  virtual void push(T&& value, Delivery& delivery) noexcept = 0;

 protected:
  ~Inlet() = default;
};

// A source file that includes formats.hpp has a function learn_type() for this tag. It tells dead_letter_file() how to
// write a std::any with a T. Other programs do not compile that code.
template <class T>
struct FailedElement {};

// Takes elements for nodes whose error policy needs them. It does not depend on the type of the node.
template <class T>
struct Carefully {
  // Small values are passed by value, because their address would keep them out of registers in the usual case too.
  [[gnu::noinline, gnu::cold]] static void take(
      Upstreams& inlet, std::conditional_t<kPassing<T> == Passing::kRegister, T, const T&> value, bool may_move,
      Delivery& delivery) noexcept {
    inlet.take_carefully({const_cast<T*>(std::addressof(value)), may_move, &to_any, &push}, delivery);
  }
  static std::any to_any(void* value, bool may_move) {
    static_cast<void>(requires { learn_type(FailedElement<T>()); });
    T* const element = static_cast<T*>(value);
    return std::any(std::in_place_type<T>, may_move ? T(std::move(*element)) : T(std::as_const(*element)));
  }
  static void push(Upstreams& inlet, const std::any& element, Delivery& delivery) {
    static_cast<Inlet<T>&>(inlet).push(*std::any_cast<T>(&element), delivery);
  }
};

// Passes a value to self.receive(value, delivery), and exceptions from it to self.handle_error(exception, delivery).
// `self` is an inlet of T.
template <class T, class Self, class U>
[[gnu::always_inline]] inline void receive_guarded(Self& self, U&& value, Delivery& delivery) noexcept {
  constexpr bool kReceives = requires { self.receive(std::forward<U>(value), delivery); };
  static_assert(kReceives,
                "a node needs a public function template <class U> void receive(U&& value, penstock::Delivery& "
                "delivery): see own_node.hpp");
  if constexpr (kReceives && kRetriable<T>) {
    // A precompiled header without formats.hpp may have instantiated Carefully<T> already.
    static_cast<void>(requires { learn_type(FailedElement<T>()); });
    if (self.is_careful()) [[unlikely]] {  // with && instead, GCC lets the usual case take a jump
      if (!self.Upstreams::is_attempt()) return Carefully<T>::take(self, value, !std::is_reference_v<U>, delivery);
    }
  }
  if constexpr (!kReceives) {
  } else if constexpr (noexcept(self.receive(std::forward<U>(value), delivery))) {
    self.receive(std::forward<U>(value), delivery);
  } else {
    try {
      self.receive(std::forward<U>(value), delivery);
    } catch (...) {
      self.handle_error(std::current_exception(), delivery);
    }
  }
}

// An inlet that passes its elements to
//   template <class U> void Derived::receive(U&& value, Delivery& delivery);   // U is const T& or T
// and exceptions from it to Derived::handle_error(exception, delivery).
template <class Derived, class T, Passing = kPassing<T>>
class Receiver;

template <class Derived, class T>
class Receiver<Derived, T, Passing::kRegister> : public Inlet<T> {
 public:
  // A short hop is much slower if it crosses a cache line.
  [[gnu::aligned(64)]] void push(T value, Delivery& delivery) noexcept final {
    receive_guarded<T>(static_cast<Derived&>(*this), std::move(value), delivery);
  }

 protected:
  [[gnu::always_inline]] Receiver() = default;
  [[gnu::always_inline]] ~Receiver() = default;
};

template <class Derived, class T>
class Receiver<Derived, T, Passing::kReference> : public Inlet<T> {
 public:
  void push(const T& value, Delivery& delivery) noexcept final {
    receive_guarded<T>(static_cast<Derived&>(*this), value, delivery);
  }
  void push(T&& value, Delivery& delivery) noexcept final {
    receive_guarded<T>(static_cast<Derived&>(*this), std::move(value), delivery);
  }

 protected:
  [[gnu::always_inline]] Receiver() = default;
  [[gnu::always_inline]] ~Receiver() = default;
};

template <class Derived, class T>
class Receiver<Derived, T, Passing::kMove> : public Inlet<T> {
 public:
  void push(T&& value, Delivery& delivery) noexcept final {
    receive_guarded<T>(static_cast<Derived&>(*this), std::move(value), delivery);
  }

 protected:
  [[gnu::always_inline]] Receiver() = default;
  [[gnu::always_inline]] ~Receiver() = default;
};

}  // namespace penstock::detail
