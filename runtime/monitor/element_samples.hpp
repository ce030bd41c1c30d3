// Lets the dashboard show which data passes a node, and not only how much. With the option show_elements, each node
// keeps *samples*: its last few good, failed and late elements. It also counts its most frequent keys. The graph calls
// this code through ElementObserver, and the samples become a part of the node's report.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include <optional>
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/state/shown_keys.hpp"
#include "runtime/monitor/element_json.hpp"
#include "runtime/monitor/frequent_keys.hpp"

namespace penstock::detail {

// Keeps the last good, failed and late elements of one node as JSON, and counts its keys. The node's meter owns it.
// Sampling never makes an element fail: after an exception, the sample is left out. Its memory is limited, and it is
// thread-safe.
class ElementSamples final : public ElementObserver {
 public:
  enum class Category : std::uint8_t { kGood, kFailed, kLate };

  static constexpr std::size_t kMostElements = 5;  // It keeps this many elements of each category.
  static constexpr std::size_t kMostKeys = 10;
  // Writing JSON is slow. So between two reports, only the first kMostWritten elements of each category are converted,
  // and after these one in every kSampled.
  static constexpr std::uint64_t kMostWritten = 2000;
  static constexpr std::uint64_t kSampled = 1009;
  // Counting a key is slow too, so only elements with a turn (outlet_meter.hpp) are examined. The first
  // kFirstExamined elements that a node emits all have one. So do the next kMostWritten after each report, or only
  // kExaminedIfFast if the node has emitted more than kMostIfSlow since the report before.
  static constexpr std::uint64_t kFirstExamined = 10'000;
  static constexpr std::uint64_t kExaminedIfFast = 16;
  static constexpr std::uint64_t kMostIfSlow = 500;
  // Keys are counted in this period and the one before it, so a key that has become frequent soon shows.
  static constexpr std::chrono::minutes kKeyPeriod{5};

  struct Sample {
    std::chrono::system_clock::time_point at;
    std::string json;
    OriginId origin;
    std::string error;
  };

  explicit ElementSamples(const NodeBase& node) : outlet_(node.as_outlet()) {}

  void push(Upstreams& inlet, void* value, const ElementCalls& calls, MeterTurn turn, Delivery& delivery) override;
  bool emitted(const std::type_info& type, const void* element, MeterTurn turn, const Delivery& delivery) override;
  void is_late(const std::type_info& type, const void* element, const Delivery& delivery) override;
  void failed(NodeBase& node, const std::exception_ptr& error, const std::any& element,
              const Delivery& delivery) override;
  void count_key(const void* key, const StoredType& type, std::uint64_t elements) noexcept override;
  void count_encoded_key(std::string_view key, std::string (*signature)(), std::uint64_t elements) noexcept override;

  // Returns the JSON of NodeReport.elements in proto/streams.proto.
  std::string report(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex());

 private:
  // Returns false for sinks and scatter(), which show their input instead.
  bool shows_output() const { return outlet_ != nullptr && outlet_->downstreams().watched(); }
  void add(Category category, const ElementView& element, OriginId origin,
           const std::exception_ptr& error = nullptr) noexcept;
  // add() calls write() and then keep(). write() returns nothing if the element is left out. The element stands for
  // `weight` elements.
  std::optional<Sample> write(Category category, const ElementView& element, OriginId origin, std::uint64_t weight,
                              const std::exception_ptr& error = nullptr) noexcept;
  void keep(Category category, std::optional<Sample> sample) noexcept;
  // Whether `mutex_` may never become free, because this process is a fork that was made while a thread had it.
  bool is_stuck();
  std::string report_of(Category category, bool has_origins) PENSTOCK_REQUIRES(shape_mutex(), mutex_);
  std::string report_of_keys() PENSTOCK_REQUIRES(mutex_);

  const OutletBase* const outlet_;  // null for a sink
  // Counts the elements of each category since the last report.
  std::array<std::atomic<std::uint64_t>, 3> since_report_{};
  std::uint64_t emitted_at_report_ PENSTOCK_GUARDED_BY(shape_mutex()) = 0;
  Mutex mutex_;
  // Each category has its newest sample first.
  std::array<std::deque<Sample>, 3> samples_ PENSTOCK_GUARDED_BY(mutex_);
  // Describes the encoding of the keys. It is empty if the keys are counted as JSON.
  std::string signature_ PENSTOCK_GUARDED_BY(mutex_);
  FrequentKeys keys_ PENSTOCK_GUARDED_BY(mutex_);
  FrequentKeys earlier_keys_ PENSTOCK_GUARDED_BY(mutex_);
  std::chrono::steady_clock::time_point period_began_ PENSTOCK_GUARDED_BY(mutex_) = std::chrono::steady_clock::now();
};

// Watches the graph, and keeps samples in its present and future nodes. It is thread-safe.
void show_elements(Graph& graph);
// Returns whether show_elements() was called for the graph, or for one that was joined to it. It is thread-safe.
bool shows_elements(Graph& graph);
// Returns the report of the node's samples, or an empty text if it has none.
std::string report_elements(NodeBase& node) PENSTOCK_REQUIRES(shape_mutex());

}  // namespace penstock::detail
