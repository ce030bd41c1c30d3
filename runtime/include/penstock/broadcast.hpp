// Broadcast<T>: a value that is sent to each worker once, such as a model, a table or a configuration.
//
// client.broadcast(value) creates it. A function gets the value through a parameter `const T&`. It can also take the
// Broadcast itself, as a generic lambda does, and read the value with *.
//
// Each worker receives and decodes the value once, however many tasks use it. Workers that connect later get it with
// the first task that needs it. The client's own functions and local streams use the value without a copy.
//
// Workers free the value when nothing uses it any more: no handle, no task and no stream that got one. They also free
// it when its client disconnects.
//
// Keep a handle yourself in two cases: if it is a part of another argument, or if it is an argument of a task that is
// called by name and takes a T. In all other cases, the tasks that use a handle keep it.
//
// A task can read a handle that it got as an argument, but cannot pass it on to tasks that it submits. Call broadcast()
// for those.
//
// Errors: reading an empty handle throws Error. So does passing a handle to a task if the handle is empty, or if it was
// an argument of this task. A type that cannot be encoded does not compile (codec.hpp).
//
// Thread safety: handles are cheap to copy and thread-safe. The value is const.
//
// Example:
//
//   auto model = client.broadcast(load_model("model.bin"));
//   images.scatter().map([](const Image& image, const Model& m) { return m.label(image); }, model).gather();
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "penstock/codec.hpp"
#include "penstock/detail/codec/storable.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/detail/tasks/shared_values.hpp"

namespace penstock {

// A handle to a value that each worker receives once. Created by Client::broadcast().
template <class T>
class Broadcast {
 public:
  // An empty handle. Assign the result of Client::broadcast() to it.
  Broadcast() : state_(std::make_shared<State>()) {}

  // The value. Throws Error if the handle is empty. If this worker does not have the value yet, the task ends here and
  // runs again when the value has arrived.
  const T& operator*() const {
    const detail::MutexLock lock(state_->mutex);
    if (!state_->value) state_->value = detail::shared_value<T>(state_->name);
    return *state_->value;
  }
  // Accesses a member of the value. Throws as operator* does.
  const T* operator->() const { return &**this; }
  // Passes the value to a parameter of type const T&. Throws as operator* does.
  operator const T&() const { return **this; }  // NOLINT: implicit by design
  // Passes an array or a text to a parameter of type std::span or std::string_view. Throws as operator* does.
  template <detail::View Parameter>
    requires(std::is_convertible_v<const T&, Parameter> && !std::is_same_v<T, Parameter>)
  operator Parameter() const {  // NOLINT: implicit by design
    return **this;
  }

  // ---- for the library ----
  void prepare_for_task() const { **this; }
  // On the client. `uses` is destroyed with the last handle.
  Broadcast(std::string name, std::shared_ptr<const T> value, std::shared_ptr<const void> uses) : Broadcast() {
    state_->name = std::move(name);
    state_->value = std::move(value);
    state_->uses = std::move(uses);
  }
  const std::string& name() const { return state_->name; }
  // Throws Error if the handle cannot be sent from this process.
  const std::shared_ptr<const void>& uses() const {
    if (state_->uses) return state_->uses;
    throw Error(name().empty() ? "this Broadcast is empty: assign the result of client.broadcast() to it"
                               : "this Broadcast was sent to this task and cannot be sent on: call broadcast() "
                                 "with its value for the tasks that you submit here");
  }

 private:
  friend struct Codec<Broadcast<T>>;
  struct State {
    std::string name;
    detail::Mutex mutex;
    std::shared_ptr<const T> value PENSTOCK_GUARDED_BY(mutex);  // on a worker, null until the first use
    std::shared_ptr<const void> uses;
  };
  std::shared_ptr<State> state_;
};

// Only the name of the value is sent with a task.
template <class T>
struct Codec<Broadcast<T>> {
  static_assert(detail::explain<detail::first_loss<T>()>());
  static_assert(Encodable<T>, "this type cannot be encoded, so it cannot be sent to workers: see penstock/codec.hpp");
  static void encode(const Broadcast<T>& value, std::string& out) { penstock::encode(value.name(), out); }
  static bool decode(Decoder& in, Broadcast<T>& out) { return in.read(out.state_->name); }
  static std::string signature() { return "broadcast(" + signature_of<T>() + ")"; }
};

}  // namespace penstock
