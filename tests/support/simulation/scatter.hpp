// The scatter gate of a simulated stream. The real core makes its decisions, and this class checks them.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/core/gate.hpp"
#include "penstock/detail/ticket.hpp"
#include "tests/support/simulation/environment.hpp"

namespace penstock::simulation {

// Its tickets own it, so it may outlive its stream.
class Scatter final : public detail::SlotOwner, public std::enable_shared_from_this<Scatter> {
 public:
  using Inputs = std::vector<std::string>;
  struct Stream {
    std::function<void(detail::Ticket, Inputs)> pass;
    std::function<void()> end;
    std::function<void()> unblock;
    std::function<void(Duration, std::function<void()>)> after;
    std::function<unsigned()> threads;
    std::function<void(const std::string&)> fail;
  };

  Scatter(Environment& environment, client::InFlightLimits limits, bool makes_runs, Stream stream);
  void forget_stream() { stream_.reset(); }

  void enter(std::string input);
  void enter_results(Inputs inputs);
  void enter_mark(bool is_end);
  void enter_watermark();

  bool is_blocked() const { return !waiting_.empty(); }
  const client::InFlight& in_flight() const { return core_.in_flight(); }
  // Whether the core has forgotten to free something, if all elements were delivered.
  bool is_busy() const { return !is_passing_ && !core_.is_idle(); }

  void free_slots(std::size_t elements, std::size_t bytes) override;
  void leave() override;
  void observe(Duration run, std::size_t result_bytes, std::size_t elements) override;

 private:
  using Kind = client::Gate::Entry::Kind;
  using Step = client::Gate::Step;

  // An entry or a run.
  struct Parcel {
    Kind kind = Kind::kElement;
    std::uint64_t first = 0;  // the number of elements that have entered before
    Inputs inputs = {};
    bool is_end = false;
  };

  void enter(Parcel entry);
  void execute(Parcel entry);
  void execute(Step step, Parcel& entry);
  void take_slots(const Parcel& entry);
  void remind();
  void close_run();
  void begin_passing(bool passes);
  void pass();
  void pass_on(Parcel parcel);
  void go_on();
  void expect(bool is_true, const char* problem) const;

  Environment& environment_;
  const client::InFlightLimits limits_;
  const bool makes_runs_;
  const unsigned pause_percent_;  // of the steps of pass()
  std::optional<Stream> stream_;
  client::Gate core_;
  client::Gate::Steps steps_;
  std::deque<Parcel> waiting_;
  Parcel open_;
  std::deque<Parcel> ready_;

  std::uint64_t entered_ = 0;               // elements
  std::uint64_t passed_ = 0;                // the same
  std::optional<std::uint64_t> watermark_;  // that has not passed: the number of elements before it
  std::size_t slots_ = 0;
  std::size_t bytes_ = 0;
  std::size_t reminders_ = 0;
  bool is_passing_ = false;
};

}  // namespace penstock::simulation
