// Records the last few elements and the most frequent keys of each node, and writes them as JSON for the dashboard.
#include "runtime/monitor/element_samples.hpp"

#include <algorithm>
#include <cstring>
#include <utility>
#include <vector>

#include "penstock/detail/fork.hpp"
#include "penstock/detail/graph/node_meter.hpp"
#include "runtime/graph/errors/origins.hpp"
#include "runtime/graph/handled_element.hpp"
#include "runtime/monitor/watch.hpp"

namespace penstock::detail {
namespace {

// The turn of the element whose key this thread is counting in count_key_of(). Keys that nodes count by themselves
// stand for no other elements.
constexpr MeterTurn kTurnOfOneKey{.weight = 1};
constinit thread_local MeterTurn turn_of_key = kTurnOfOneKey;

// Between scatter() and gather(), elements are handles of the library, or containers of those, which have no data to
// show. The text is the mangled name of the namespace penstock::detail.
bool is_handle_type(const std::type_info& type) { return std::strstr(type.name(), "N8penstock6detail") != nullptr; }

// Ignores an exception of the key function, because the node calls that function again and reports the error itself.
void count_key_of(Upstreams& inlet, const void* element, ElementSamples& samples) try {
  inlet.node().show_key(inlet, element, samples);
} catch (...) {
  return;
}

// Gives each node of a graph its ElementSamples. It has no state, so all graphs share one object. The observer of
// watch() comes before it in each graph.
class SampleInstaller final : public GraphObserver {
  void observe(NodeBase& node) const override PENSTOCK_REQUIRES(shape_mutex()) {
    if (samples_of(node) != nullptr) return;
    node.need_meter().samples = new ElementSamples(node);
    node.meter()->outlet().request_turns(ElementSamples::kFirstExamined);
  }
};
constexpr SampleInstaller kSampleInstaller;

}  // namespace

// In a forked child, a thread of the parent may have the lock forever.
bool ElementSamples::is_stuck() {
  if (!in_forked_child()) return false;
  if (!mutex_.try_lock()) return true;
  mutex_.unlock();
  return false;
}

void ElementSamples::add(Category category, const ElementView& element, OriginId origin,
                         const std::exception_ptr& error) noexcept {
  keep(category, write(category, element, origin, 1, error));
}

std::optional<ElementSamples::Sample> ElementSamples::write(Category category, const ElementView& element,
                                                            OriginId origin, std::uint64_t weight,
                                                            const std::exception_ptr& error) noexcept try {
  const auto index = static_cast<std::size_t>(category);
  const std::uint64_t earlier = since_report_[index].fetch_add(weight, std::memory_order_relaxed);
  if ((earlier >= kMostWritten && (earlier + weight) % kSampled >= weight) || is_handle_type(*element.type))
    return std::nullopt;
  return Sample{std::chrono::system_clock::now(), json_of_element(element), origin,
                error ? Failure{error, ""}.message().substr(0, kLongestShownJson) : ""};
} catch (...) {
  return std::nullopt;
}

void ElementSamples::keep(Category category, std::optional<Sample> sample) noexcept try {
  if (!sample || is_stuck()) return;
  const auto index = static_cast<std::size_t>(category);
  const MutexLock lock(mutex_);
  samples_[index].push_front(*std::move(sample));
  if (samples_[index].size() > kMostElements) samples_[index].pop_back();
} catch (...) {
  return;
}

void ElementSamples::count_encoded_key(std::string_view key, std::string (*signature)(),
                                       std::uint64_t elements) noexcept try {
  if (is_stuck()) return;
  const MutexLock lock(mutex_);
  if (signature != nullptr && signature_.empty()) signature_ = signature();
  if (turn_of_key.weight > 1) keys_.note_estimate();
  keys_.add(key, turn_of_key.is_requested ? elements : elements * turn_of_key.weight);
} catch (...) {
  return;
}

std::string ElementSamples::report(NodeBase& node) {
  if (is_stuck()) return "";
  OutletMeter& outlet = node.meter()->outlet();
  const std::uint64_t emitted = outlet.elements();
  const bool is_fast = emitted > std::exchange(emitted_at_report_, emitted) + kMostIfSlow;
  outlet.request_turns(is_fast ? kExaminedIfFast : kMostWritten);
  // A sample shows its origin, such as a file and a line, only if that can be trusted. Failed and late samples are
  // inputs of the node. Good ones are usually outputs, so the node must also keep the origins.
  const bool of_input = gets_true_origins(node);
  const bool of_good = of_input && (keeps_origins(node) || !shows_output());
  const MutexLock lock(mutex_);
  return R"({"good":)" + report_of(Category::kGood, of_good) + R"(,"failed":)" +
         report_of(Category::kFailed, of_input) + R"(,"late":)" + report_of(Category::kLate, of_input) +
         report_of_keys() + "}";
}

std::string ElementSamples::report_of(Category category, bool has_origins) {
  const auto index = static_cast<std::size_t>(category);
  since_report_[index] = 0;
  std::string out;
  for (const Sample& sample : samples_[index]) {
    const auto at = std::chrono::floor<std::chrono::milliseconds>(sample.at.time_since_epoch());
    out += (out.empty() ? R"({"unix_ms":)" : R"(,{"unix_ms":)") + std::to_string(at.count());
    write_json_string(sample.json, out += R"(,"json":)");
    write_json_string(has_origins ? find_origin(sample.origin).text() : "", out += R"(,"origin":)");
    write_json_string(sample.error, out += R"(,"error":)");
    out += '}';
  }
  return "[" + out + "]";
}

std::string ElementSamples::report_of_keys() {
  if (const auto now = std::chrono::steady_clock::now(); now - period_began_ >= kKeyPeriod && keys_.elements() > 0) {
    earlier_keys_ = std::exchange(keys_, {});
    period_began_ = now;
  }
  FrequentKeys both = keys_;
  both.add(earlier_keys_);
  std::string out;
  for (const FrequentKeys::Key& key : both.top(kMostKeys)) {
    out += out.empty() ? R"({"json":)" : R"(,{"json":)";
    write_json_string(signature_.empty() ? key.start : json_of_encoded(signature_, key.start), out);
    out += R"(,"count":)" + std::to_string(key.count) + "}";
  }
  return R"(,"keys":[)" + out + R"(],"keyed":)" + std::to_string(both.elements()) + R"(,"is_exact":)" +
         (both.is_exact() ? "true" : "false");
}

bool ElementSamples::emitted(const std::type_info& type, const void* element, MeterTurn turn,
                             const Delivery& delivery) {
  if (is_handle_type(type)) return false;
  keep(Category::kGood, write(Category::kGood, {&type, element}, delivery.origin(), turn.weight));
  return true;
}

void ElementSamples::is_late(const std::type_info& type, const void* element, const Delivery& delivery) {
  add(Category::kLate, {&type, element}, delivery.origin());
}

// Counts a key by its encoding, or else by its JSON. A key that has neither is not counted: its JSON is only the name
// of a type, such as "<Order>", so all such keys would look alike.
void ElementSamples::count_key(const void* key, const StoredType& type, std::uint64_t elements) noexcept try {
  std::string bytes;
  if (type.write != nullptr) {
    type.write(key, bytes);
  } else {
    bytes = json_of_element({type.info, key});
    if (*type.info != typeid(std::string_view) && bytes.find("\"<") != std::string::npos) return;
  }
  count_encoded_key(bytes, type.signature, elements);
} catch (...) {
  return;
}

// Passes an element to the node, counts its key, and samples it if the node shows its input. The node may not move from
// the element, so that failed() can still show it. A type that can only be moved has no description anyway.
void ElementSamples::push(Upstreams& inlet, void* value, const ElementCalls& calls, MeterTurn turn,
                          Delivery& delivery) {
  NodeBase& node = inlet.node();
  const MeterTurn outer = std::exchange(turn_of_key, turn);
  count_key_of(inlet, value, *this);
  turn_of_key = outer;
  std::optional<Sample> input;
  if (!shows_output()) input = write(Category::kGood, {calls.type, value}, delivery.origin(), turn.weight);
  bool has_failed = false;
  {
    const NodeRun run(*node.meter(), turn);  // the work for the samples must not count, as other elements have none
    has_failed = HandledElement::push(inlet, value, calls, delivery);
  }
  if (!has_failed) keep(Category::kGood, std::move(input));
}

void ElementSamples::failed(NodeBase& node, const std::exception_ptr& error, const std::any& element,
                            const Delivery& delivery) {
  const HandledElement* const handled = HandledElement::find(node, delivery);
  const ElementView view =
      handled != nullptr && !element.has_value()
          ? ElementView{.type = handled->type(), .address = handled->address(), .hides_views = true}
          : ElementView::of(element);
  add(Category::kFailed, view, delivery.origin(), error);
}

void show_elements(Graph& graph) {
  watch(graph);
  const MutexLock lock(shape_mutex());
  graph.add_observer(kSampleInstaller);
}

bool shows_elements(Graph& graph) {
  const MutexLock lock(shape_mutex());
  return graph.has_observer(kSampleInstaller);
}

std::string report_elements(NodeBase& node) {
  auto* const samples = static_cast<ElementSamples*>(samples_of(node));
  return samples != nullptr ? samples->report(node) : "";
}

}  // namespace penstock::detail
