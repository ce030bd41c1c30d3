// Definitions for distributed_stream.hpp: larger members, scatter() and gather(), and the streams that have more
// members.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "penstock/detail/block_task.hpp"
#include "penstock/detail/invoke.hpp"
#include "penstock/detail/qt_check.hpp"
#include "penstock/detail/remote_join.hpp"
#include "penstock/detail/state/shown_keys.hpp"
#include "penstock/detail/tasks/keyed_batch.hpp"
#include "penstock/distributed_stream.hpp"

namespace penstock {
namespace detail {

template <class V>
std::string encoded(const V& value) {
  std::string bytes;
  encode(value, bytes);
  return bytes;
}

}  // namespace detail

template <class T>
const Stream<T>& DistributedStream<T>::source() const {
  if (!source_) {
    throw Error(
        "this DistributedStream is not a source: emit() into the local stream before scatter(), or make the "
        "DistributedStream with a client");
  }
  return source_->stream;
}

template <class T>
auto DistributedStream<T>::flatten() const {
  if constexpr (std::ranges::range<T>) {
    return DistributedStream<std::ranges::range_value_t<T>>(
        this->add_flatten(detail::flatten_stage<T>(), &detail::ItemsOf<T>::make));
  } else {
    static_assert(std::ranges::range<T>,
                  "flatten() needs elements that are ranges: a std::vector or another container");
    return *this;
  }
}

template <class T>
template <class... Others>
DistributedStream<T> DistributedStream<T>::union_with(const Others&... others) const {
  constexpr bool kOneType = (std::is_base_of_v<DistributedStream, Others> && ...);
  static_assert(kOneType,
                "union_with() needs distributed streams of one element type: map() the others to that type, and "
                "scatter() local streams");
  if constexpr (kOneType) {
    return DistributedStream(this->add_union({&others...}));
  } else {
    return *this;
  }
}

template <class T>
template <bool kPasses, class F>
DistributedStream<T> DistributedStream<T>::dropping(const char* kind, const F& predicate) const {
  constexpr bool kIsPredicate = std::is_invocable_r_v<bool, const F&, const T&>;
  static_assert(
      kIsPredicate,
      "filter() and remove() need a predicate: a const function bool f(const T&) for the element type of the stream");
  if constexpr (kIsPredicate) {
    return DistributedStream(this->add_filter(kind, detail::filter_stage<T, kPasses>(predicate)));
  } else {
    return *this;
  }
}

template <class T>
template <class Join, class... Others>
auto DistributedStream<T>::joined(detail::Pairing pairing, const Join& join, const Others&... others) const {
  std::vector<typename DistributedStream::Input> inputs;
  const auto part = [&inputs]<class Part>(const Part& given) {
    if constexpr (detail::kDistributed<Part>) {
      return inputs.emplace_back(detail::as_distributed(given).join_input()).futures;
    } else {
      return given;
    }
  };
  const std::tuple parts{part(*this), part(others)...};  // only braces evaluate them from left to right
  const auto futures = detail::apply(join, parts);
  using Parts = typename std::remove_const_t<decltype(futures)>::Element;
  auto& made = futures.template attach<typename detail::AssembleOf<Parts>::Type>(this->gate());
  this->connect_inputs(inputs, made, pairing);
  return DistributedStream<detail::JoinedParts<DistributedStream, Others...>>(this->after(made));
}

// Emits a tuple of the first elements of all streams, then one of the second elements, and so on. See nodes/zip.hpp.
template <class First, class... Others>
  requires detail::kDistributed<First>
auto zip(const First& first, const Others&... others) {
  return first.zip(others...);
}

// The result of accumulate(): a DistributedStream whose state can be reset.
template <class Out, class State>
class Accumulated : public DistributedStream<Out> {
 public:
  explicit Accumulated(detail::RemoteStream stream) : DistributedStream<Out>(std::move(stream)) {}

  // Sets the state for the elements that enter the accumulate from now on. Thread-safe.
  void reset(const State& state) const { this->reset_state(detail::encoded(state)); }

  Accumulated named(std::string name) const& { return this->with_node_name(*this, std::move(name)); }
  Accumulated& named(std::string name) & { return this->with_node_name(*this, std::move(name)); }
};

template <class T>
template <class F, class... More>
auto DistributedStream<T>::make_accumulate(const F& function, const More&... more) const {
  using Form = detail::AccumulateArguments<detail::Stored<More>...>;
  const auto bound = Form::bind(detail::unsliced(function), detail::unsliced(more)...);
  using Bound = std::remove_const_t<decltype(bound)>;
  using State = detail::StateOf<Form, Bound, T>;
  constexpr bool kReturnsState = Form::kReturnsState;
  if constexpr (detail::can_accumulate<Bound, State, T, detail::form_of<Form>()>()) {
    using Output = typename detail::OutputOf<Bound, State, T, kReturnsState>::Type;
    static_cast<void>(detail::can_begin<Output, T, Form::kHasStart>());
  }
  using Out = detail::accumulate_result_t<Bound, State, T, kReturnsState, Form::kWithState>;
  std::optional<std::string> start;
  if constexpr (Form::kHasStart) start = detail::encoded(*Form::template start<State>(more...));
  detail::StageSpec stage =
      detail::with_saved_type<State>(detail::accumulate_stage<State, T, kReturnsState, Form::kWithState>(bound));
  stage.only_counts = std::is_same_v<F, detail::CountElement>;
  return Accumulated<Out, State>(this->add_accumulate(stage, std::move(start)));
}

template <class T>
template <class K, class F, class State, class... Extra>
auto DistributedStream<T>::make_keyed_accumulate(const K& key, const F& function, const State& start,
                                                 KeyOptions options, const Extra&... extra) const {
  using Form = detail::AccumulateArguments<State, detail::Stored<Extra>...>;
  const auto bound = Form::bind(detail::unsliced(function), detail::unsliced(start), detail::unsliced(extra)...);
  using Bound = std::remove_const_t<decltype(bound)>;
  using Kept = detail::StateOf<Form, Bound, T>;
  constexpr bool kReturnsState = Form::kReturnsState;
  detail::check_accumulate<Bound, Kept, T, detail::form_of<Form>()>();
  using Value = detail::accumulate_result_t<Bound, Kept, T, kReturnsState, Form::kWithState>;
  using Out = std::pair<detail::key_result_t<K, T>, Value>;
  return DistributedStream<Out>(this->add_keyed_accumulate(
      key_stage(key), &detail::hash_encoded_key_at<detail::key_result_t<K, T>>,
      detail::with_saved_type<Kept>(detail::keyed_batch_stage<Kept, T, kReturnsState, Form::kWithState>(bound)),
      detail::encoded(Kept(start)), options));
}

// The result of collect(): a DistributedStream with flush().
template <class T>
class DistributedCollected : public DistributedStream<std::vector<T>> {
 public:
  explicit DistributedCollected(std::pair<detail::RemoteStream, Collected<detail::RemoteElement>> collected)
      : DistributedStream<std::vector<T>>(std::move(collected.first)), futures_(std::move(collected.second)) {}

  // Waits for the elements in flight, and emits all since the last flush() as one vector. See nodes/collect.hpp.
  void flush() const { futures_.flush(); }
  // Flushes without blocking. Completes with void(std::exception_ptr) when flush() would return.
  template <class CompletionToken = asio::use_awaitable_t<>>
  auto async_flush(CompletionToken&& completion = {}) const {
    return futures_.async_flush(std::forward<CompletionToken>(completion));
  }

  DistributedCollected named(std::string name) const& { return this->with_name(*this, std::move(name)); }
  DistributedCollected& named(std::string name) & { return this->with_name(*this, std::move(name)); }

 private:
  Collected<detail::RemoteElement> futures_;
};

template <class T>
DistributedCollected<T> DistributedStream<T>::collect() const {
  return DistributedCollected<T>(this->add_collect());
}

namespace detail {

// The key type of scatter(), which has no key function.
struct NoKey {
  const TaskEntry* blocks = nullptr;  // no file feeds an inner scatter, so a program need not compile this task for it
};

template <class T, class Key>
class ScatterNode : public Scatter, public Receiver<ScatterNode<T, Key>, T> {
 public:
  ScatterNode(NodeContext context, const Client& client, const ScatterOptions& options, Key key)
      : Scatter(context, client, options), key_(std::move(key)) {}
  ~ScatterNode() override { pass_open_run(); }
  NodeBase& node() override { return *this; }

  [[gnu::noinline]] void receive(const T& value, Delivery& delivery) {
    check_cluster();
    Origin origin;
    if constexpr (!std::is_same_v<Key, NoKey>)
      origin.key = hash_of(detail::encoded_key(detail::owning_result(key_, value)));
    if constexpr (std::is_copy_constructible_v<T>) {
      if (keeps_elements()) [[unlikely]]
        origin.element = kept(std::any(std::in_place_type<T>, value));
    }
    enter([&value](std::string& bytes) { detail::encode_out_of_line(value, bytes); }, std::move(origin), delivery);
  }

  void mark_now(Mark mark, Delivery& delivery) override { enter(mark, delivery); }
  void show_key(const Upstreams&, const void* element, ElementObserver& samples) const override {
    if constexpr (!std::is_same_v<Key, NoKey>)
      detail::count_key(samples, detail::owning_result(key_, *static_cast<const T*>(element)));
  }

 private:
  const TaskEntry* entry_for_blocks() const override {
    if constexpr (std::is_same_v<Key, NoKey>) return key_.blocks;
    return nullptr;
  }

  [[no_unique_address]] const Key key_;
};

template <class T>
class GatherNode : public Gather, public Outlet<T> {
 public:
  using Gather::Gather;
  ~GatherNode() override { delete[] decoded_; }
  NodeBase& node() override { return *this; }

 private:
  void emit_settled(const Ticket& ticket, const CellPtr& cell, Delivery& delivery) override {
    emit(ticket, cell.get(), {}, delivery);
  }
  void emit_values(const Ticket& ticket, Values values, const CellPtr&, Delivery& delivery) override {
    emit(ticket, nullptr, values.front(), delivery);
  }

  std::size_t decode_ahead(Values values) override {
    std::size_t count = 0;
    delete[] std::exchange(decoded_, nullptr);
    if (values.empty()) return 0;
    try {
      decoded_ = new Decoded[values.size()];
      for (; count < values.size(); ++count) {
        Decoder in(values[count]);
        in.read(decoded_[count].value);
        if (!in.has_read_all()) break;
      }
    } catch (...) {  // emit() decodes this value again in its turn, and reports the error.
    }
    if (count > 1) this->prefetch_down({decoded_, count});
    return count;
  }
  void emit_decoded(std::size_t index, Delivery& delivery) override {
    this->push_down(std::move(decoded_[index].value), delivery);
  }

  [[gnu::noinline]] void emit(const Ticket& ticket, const Cell* cell, std::string_view bytes, Delivery& delivery) {
    if (cell != nullptr && cell->outcome().error) return fail(cell->outcome().error, ticket, delivery);
    ResultPlace<T> place;
    try {
      ::new (static_cast<void*>(std::addressof(place)))
          T(value_of<T>(cell != nullptr ? decoder_of(cell->outcome()) : Decoder(bytes)));
    } catch (...) {
      return fail(std::current_exception(), ticket, delivery);
    }
    const typename ResultPlace<T>::Filled until_the_end{place};
    this->push_down(std::move(place.result), delivery);
  }

  struct Decoded {
    T value = detail::blank<T>();
  };
  Decoded* decoded_ = nullptr;  // This array is owned. A std::unique_ptr for each T would slow the compiler down.
};

// The gather() of elements that are in the client already.
template <class T>
class PassingGather : public Operator<PassingGather<T>, T, T> {
 public:
  explicit PassingGather(const NodeContext& context)
      : Operator<PassingGather, T, T>(context, Stateless{"gather"}, kTransparentNode) {
    this->life()->set_names_upstream();
  }

  template <class U>
  void receive(U&& value, Delivery& delivery) noexcept {
    this->push_down(std::forward<U>(value), delivery);
  }
  const char* why_no_retry() const override { return Gather::kWhyNoRetry; }
  bool waits_out_upstream() override { return true; }  // the hidden nodes get the policy too
  std::vector<NodePtr> hidden_nodes() override { return local_nodes_before(*this); }
};

}  // namespace detail

template <class T>
Stream<T> DistributedStream<T>::in_client() const {
  if (detail::OutletBase* const local = this->local_outlet())
    return Stream<T>(this->hold_, static_cast<detail::Outlet<T>*>(local));
  Stream<T> gathered = gather_from_workers({});
  static_cast<detail::Gather&>(*gathered.pin()).set_inner();
  return gathered;
}

template <class T>
template <class U>
DistributedStream<U> DistributedStream<T>::continued(const Stream<U>& local) const {
  const auto scatter = [](const detail::GraphHold& hold, detail::OutletBase& outlet, const Client& client,
                          const ScatterOptions& options) {
    return Stream<U>(hold, static_cast<detail::Outlet<U>*>(&outlet)).scatter_by(detail::NoKey(), client, options).pin();
  };
  return DistributedStream<U>(this->after_local(local.outlet(), scatter));
}

template <class T>
Stream<T> DistributedStream<T>::gather(GatherOptions options) const {
  if (detail::OutletBase* const local = this->local_outlet()) {
    const Stream<T> here(this->hold_, static_cast<detail::Outlet<T>*>(local));
    return here.handle(here.template attach<detail::PassingGather<T>>());
  }
  return gather_from_workers(options);
}

template <class T>
Stream<T> DistributedStream<T>::gather_from_workers(GatherOptions options) const {
  auto& gathered = detail::make_node<detail::GatherNode<T>>(this->local_context(), this->port(), options.order);
  this->connect_to(gathered);
  if (options.order != Order::kArrival) gathered.keep_runs_short();
  return Stream<T>(this->hold_, &gathered);
}

template <class T>
struct detail::ScatterDoor {
  static DistributedStream<T> open(const Stream<T>& stream) { return stream.scatter(Client::current()); }
};

template <class T>
DistributedStream<T> Stream<T>::scatter(const Client& client) const {
  return scatter(client, ScatterOptions{});
}

template <class T>
DistributedStream<T> Stream<T>::scatter(const Client& client, ScatterOptions options) const {
  return scatter_by(detail::NoKey{detail::block_entry<T>()}, client, options);
}

template <class T>
DistributedStream<T> Stream<T>::scatter(ScatterOptions options) const {
  return scatter(Client::current(), options);
}

template <class T>
template <class Key>
DistributedStream<T> Stream<T>::scatter_by(const Key& key) const {
  return scatter_by(key, Client::current(), ScatterOptions{});
}

template <class T>
template <class Key>
DistributedStream<T> Stream<T>::scatter_by(const Key& key, ScatterOptions options) const {
  return scatter_by(key, Client::current(), options);
}

template <class T>
template <class Key>
DistributedStream<T> Stream<T>::scatter_by(const Key& key, const Client& client) const {
  return scatter_by(key, client, ScatterOptions{});
}

template <class T>
template <class Key>
DistributedStream<T> Stream<T>::scatter_by(const Key& key, const Client& client, ScatterOptions options) const {
  auto& scatter = detail::make_node<detail::ScatterNode<T, std::decay_t<const Key>>>(
      detail::Scatter::context_for(client, node().graph()), client, options, key);
  outlet_->connect(&scatter);
  return {detail::RemoteStream(hold_, scatter, client, node().context().domain), *this};
}

}  // namespace penstock
