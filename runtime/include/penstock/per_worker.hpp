// per_worker<T>(arguments...): an extra argument for an object that each worker makes once, such as a model.
//
// The function gets a T& or a const T&. Each worker process calls T(arguments...) before the first task that needs the
// object. Only the arguments are sent, so T need not be copyable or encodable. A generic lambda gets the handle, and
// reaches the object with * or ->.
//
// per_thread<T>(arguments...) makes one object for each thread instead. Use it if T is not thread-safe.
//
// Both work with map(), map_batches(), filter(), accumulate() and submit(), and on local streams. Within a process, the
// same T with equal arguments is the same object.
//
// An object is destroyed when it is no longer needed:
//
// - For a stream: with the stream.
// - For submit(): a few seconds after the last task has finished and your last copy of the handle is gone.
// - In any case: when the client closes or reconnects, when the worker stops, or when the thread of a per_thread() ends.
//
// Parameters:
// - arguments...: values of any type of codec.hpp. They are sent once for each node, but with each submit(). Pass large
//   ones as a Broadcast (broadcast.hpp).
//
// Errors: if the constructor throws, the task fails with Unavailable (error.hpp), which no error policy skips. The next
// task tries again. If the constructor crashes or exits in three workers, the task fails with WorkerLost, which is an
// outage too. After repeated failures that are this costly or slow, the other tasks of the function fail without running.
// The time of the constructor does not count towards TaskOptions::timeout. In a task with a timeout, the constructor may
// take 10 minutes, or the timeout if that is longer.
//
// Thread safety: all threads of a worker process share the object of per_worker(). The destructor can run on any
// thread. It must not wait for tasks, and should return within a second.
//
// Example:
//
//   const auto label = [](const Image& image, Model& model) { return model.label(image); };
//   images.scatter().map(label, penstock::per_worker<Model>("model.bin")).gather();
#pragma once

#include <cstdint>
#include <exception>
#include <memory>
#include <stdexcept>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>

#include "penstock/detail/codec/storable.hpp"
#include "penstock/detail/invoke.hpp"
#include "penstock/detail/tasks/worker_object.hpp"
#include "penstock/error.hpp"

namespace penstock {
namespace detail {

// A local stream accepts a std::shared_ptr to any type, so the test of its type must never be a compiler error.
template <class A>
consteval bool is_encodable_argument() {
  if constexpr (kIs<A, std::shared_ptr>) {
    return is_storable<A>();
  } else {
    return Encodable<A>;
  }
}

template <class... Arguments>
concept AnyPolymorphic = (std::is_polymorphic_v<std::remove_cvref_t<Arguments>> || ...);

// Returns a handle. Throws std::invalid_argument if an argument is only the base of an object.
template <class T, bool kPerThread, class... Arguments>
auto object_with(Arguments&&... arguments);

}  // namespace detail

// The result of per_worker() and per_thread(). Cheap to copy.
template <class T, bool kPerThread, class... Arguments>
class PerWorker {
 public:
  // An empty handle. Using it throws Error.
  PerWorker() = default;
  // Keeps the arguments of T's constructor, and also their encoding if they have one.
  explicit PerWorker(std::tuple<Arguments...> arguments) : PerWorker(std::move(arguments), 0) {}

  // The object of this process or thread. Makes it if it does not exist.
  T& operator*() const {
    return *static_cast<T*>(state()->get([this]() -> void* { return detail::apply(Make(), state_->values); }));
  }
  // Accesses a member of the object.
  T* operator->() const { return &**this; }
  // Passes the object to a parameter of type T& or const T&.
  operator T&() const { return **this; }  // NOLINT: implicit by design

  // ---- for the library ----
  // prepare_for_task() makes the object before the task's function runs. The other two return the state that the copies
  // of this handle share.
  void prepare_for_task() const { **this; }
  std::shared_ptr<const void> uses() const { return state(); }
  std::shared_ptr<detail::ObjectHandle> object_handle() const { return state(); }

 private:
  friend struct Codec<PerWorker>;

  // Equal objects behind pointers are different arguments, so such a handle gets a number of its own. 0 asks for a new one.
  PerWorker(std::tuple<Arguments...> arguments, [[maybe_unused]] std::uint64_t number) {
    std::string encoded;
    std::exception_ptr refusal;
    constexpr bool kIsEncodable = (detail::is_encodable_argument<Arguments>() && ...);
    if constexpr (kIsEncodable) {
      try {
        detail::SharedObjects objects(detail::SharedObjects::kFirstOfHandles);
        const detail::Sharing sharing(encoded, objects);
        encode(arguments, encoded);
        if constexpr (kHasPointers) encode(number != 0 ? number : detail::next_handle_number(), encoded);
      } catch (const std::invalid_argument&) {
        refusal = std::current_exception();  // A local stream does not need the encoding.
      }
    }
    state_ = std::make_shared<State>(kIsEncodable && !refusal ? &encoded : nullptr, std::move(arguments));
    state_->refusal = refusal;
  }
  static constexpr bool kHasPointers = (detail::has_part<detail::HasObjects, Arguments>() || ...);

  // Constructs a T from the arguments.
  struct Make {
    std::remove_const_t<T>* operator()(const Arguments&... arguments) const {
      if constexpr (std::is_aggregate_v<T>) {
        return new std::remove_const_t<T>{arguments...};
      } else {
        return new std::remove_const_t<T>(arguments...);
      }
    }
  };
  // Identifies T, and says how to destroy its objects. The symbol is hidden, because types of two shared libraries may
  // differ although they have the same name.
  [[gnu::visibility("hidden")]] static inline constinit detail::ObjectKind kind = {
      &typeid(T), kPerThread, [](void* object) { delete static_cast<T*>(object); }};

  // The copies of a handle share this state, which has the arguments.
  struct State : detail::ObjectHandle {
    State(const std::string* encoded, std::tuple<Arguments...> given)
        : ObjectHandle(kind, encoded), values(std::move(given)) {}
    const std::tuple<Arguments...> values;
    std::exception_ptr refusal;  // why the arguments cannot be encoded
  };
  const std::shared_ptr<State>& state() const {
    if (!state_) throw Error("this handle is empty: assign the result of per_worker() or per_thread() to it");
    return state_;
  }

  std::shared_ptr<State> state_;
};

template <class T, bool kPerThread, class... Arguments>
auto detail::object_with(Arguments&&... arguments) {
  (static_cast<void>(detail::unsliced(arguments)), ...);
  using Values = std::tuple<Stored<Arguments>...>;
  return PerWorker<T, kPerThread, Stored<Arguments>...>(Values(std::forward<Arguments>(arguments)...));
}

// Returns an extra argument that stands for one T(arguments...) in each worker process.
template <class T, class... Arguments>
  requires(!detail::AnyPolymorphic<Arguments...>)
auto per_worker(Arguments... arguments) {
  return detail::object_with<T, false>(std::move(arguments)...);
}
// The same for polymorphic arguments, which a copy could slice.
template <class T, class... Arguments>
  requires detail::AnyPolymorphic<Arguments...>
auto per_worker(Arguments&&... arguments) {
  return detail::object_with<T, false>(std::forward<Arguments>(arguments)...);
}

// Returns an extra argument that stands for one T(arguments...) in each thread.
template <class T, class... Arguments>
  requires(!detail::AnyPolymorphic<Arguments...>)
auto per_thread(Arguments... arguments) {
  return detail::object_with<T, true>(std::move(arguments)...);
}
// The same for polymorphic arguments, which a copy could slice.
template <class T, class... Arguments>
  requires detail::AnyPolymorphic<Arguments...>
auto per_thread(Arguments&&... arguments) {
  return detail::object_with<T, true>(std::forward<Arguments>(arguments)...);
}

// Only the arguments are sent.
template <class T, bool kPerThread, class... Arguments>
struct Codec<PerWorker<T, kPerThread, Arguments...>> {
  using Handle = PerWorker<T, kPerThread, Arguments...>;
  static void encode(const Handle& handle, std::string& out) {
    if (handle.state()->refusal) std::rethrow_exception(handle.state()->refusal);
    out += handle.object_handle()->arguments();
  }
  static bool decode(Decoder& in, Handle& out) {
    auto arguments = detail::blank<std::tuple<Arguments...>>();
    std::uint64_t number = 0;
    if (!in.read(arguments) || (Handle::kHasPointers && !in.read(number))) return false;
    out = Handle(std::move(arguments), number);
    return true;
  }
  static std::string signature() { return "object" + signature_of<std::tuple<Arguments...>>(); }
};

}  // namespace penstock
