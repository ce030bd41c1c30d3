// The interfaces through which a block of a file reaches windows in event time: see client/blocks/epochs.hpp.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "penstock/detail/graph/delivery.hpp"
#include "penstock/detail/owned.hpp"
#include "penstock/detail/tasks/value.hpp"
#include "penstock/event_time/options.hpp"

namespace penstock {
class Decoder;
}
#include "penstock/detail/owned.hpp"

namespace penstock::detail {

class Grid;
struct Gap;
class LateElements;

// ---- on a worker

class BlockClock {
 public:
  // Returns null if the bytes are invalid.
  using Make = Owned<BlockClock> (*)(Decoder& in);

  virtual ~BlockClock() = default;
  virtual EventNanos time_of(const Value& element) const = 0;
  virtual void encode(const Value& element, std::string& out) const = 0;
};

// Folds the elements of each key into partial results.
class BlockFolder {
 public:
  using Make = Owned<BlockFolder> (*)(Decoder& in);

  // An element joins the last partial result of its key and lane, if that covers its time. Otherwise it begins one. The
  // partial result then covers the times from its first `from` to before the latest `to`.
  struct Place {
    std::int64_t lane;
    EventNanos from;
    EventNanos to;
  };
  // The aggregate has thrown, and may have changed a partial result.
  struct Spoiled {};

  BlockFolder();
  virtual ~BlockFolder();
  // Throws Spoiled, or else nothing has changed.
  virtual void add(const Value& element, EventNanos time, const Place& place) = 0;
  std::size_t size() const { return order_.size(); }
  // Encodes the partial results in the order of their first elements, and forgets them.
  virtual void move_to(std::string& out) = 0;

 protected:
  void add_entry(void* entry, bool is_exact);
  void append_listed(std::size_t position, std::string& out) const;
  void clear_entries();

  std::vector<void*> order_;         // all entries, by their first elements
  std::vector<std::string> listed_;  // unless it is exact: the encoded inputs after the first one
};

// ---- in the client

// The node of event_time() on a distributed stream.
class FoldingClock {
 public:
  // Appends a BlockClock::Make and its bytes. Returns false if the function cannot be sent.
  virtual bool describe(std::string& out) const = 0;
  virtual const EventTimeOptions& time_options() const = 0;

  // Use these on the node's thread.
  virtual EventNanos present_watermark() const = 0;
  // Whether elements up to this time are within max_ahead and max_jump.
  virtual bool accepts(EventNanos newest) = 0;
  // Call it after their partial results. `disorder` is how far one of them was behind an earlier one.
  virtual void have_passed(EventNanos oldest, EventNanos newest, std::int64_t disorder, Delivery& delivery) = 0;
  // Takes one element as usual. Returns false if it cannot be decoded.
  virtual bool receive_from(Decoder& in, Delivery& delivery) = 0;

 protected:
  ~FoldingClock() = default;
};

// The node of tumbling(), hopping(), session() or a total on a distributed stream.
class FoldingWindows {
 public:
  struct Terms {
    const Grid* grid = nullptr;  // a total has neither of these
    const Gap* gap = nullptr;
    std::size_t max_windows = 0;
    bool commutes = false;
    bool is_exact = false;  // no result depends on how the elements are divided into partial results
  };

  // The same with a BlockFolder::Make.
  virtual bool describe(std::string& out) const = 0;
  virtual Terms terms() const = 0;
  virtual LateElements& late_elements() = 0;
  virtual EventNanos present_watermark() const = 0;
  virtual std::size_t open_windows() const = 0;
  // Takes the output of a BlockFolder, on the node's thread. Returns false if it cannot be decoded.
  virtual bool merge_from(Decoder& in, Delivery& delivery) = 0;

 protected:
  ~FoldingWindows() = default;
};

// Whether values with this signature may contain floating-point numbers.
bool may_be_rounded(std::string_view signature);
bool is_never_rounded(std::string (*signature)());

}  // namespace penstock::detail
