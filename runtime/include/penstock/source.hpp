// Source<T>: a stream that emits by itself between start() and stop(). Each source is in sources/<name>.hpp.
//
// A source emits the next element when the previous one has been delivered. So a slow stream slows the source down. A
// started source keeps its graph alive.
//
// A source stops by itself when all streams downstream have ended. For example, a source before slice(0, 5) never
// reads a sixth element. To continue, connect another stream and call start() again. A source whose elements enter a
// cycle does not stop by itself, because the cycle always listens. Call stop().
//
// Errors: if the source itself fails, its ErrorPolicy decides what happens (failure.hpp). By default, the graph's error
// handler and the next drain() get the exception. They also get the exceptions of nodes downstream, because no emit()
// waits for them.
//
// Thread safety: start() and stop() may be called from any thread and do not block. The source runs on its own {.loop =
// ...}, else on the loop of its graph, else on the default loop. Call drain() after stop() to wait until the source has
// closed its files and connections. from_iterable() without a loop is different: see sources/from_iterable.hpp.
//
// Example:
//
//   auto lines = penstock::from_textfile("orders.txt");
//   lines.map(f).sink(g);
//   lines.start();
#pragma once

#include <utility>

#include "penstock/detail/graph/source_control.hpp"
#include "penstock/stream.hpp"

namespace penstock {

// A stream that emits by itself between start() and stop().
template <class T>
class Source : public Stream<T> {
 public:
  Source(Stream<T> stream, detail::SourceControl* control) : Stream<T>(std::move(stream)), control_(control) {}

  // Starts to emit, or continues after a stop(). Returns at once. Any thread.
  void start() const {
    const auto node = this->pin();
    control_->start_source();
  }

  // Stops before the next element. from_mqtt(), from_tcp() and from_websocket() still deliver the elements that they
  // have received. With persist(), a coroutine may go on to its next position(): see emitter.hpp. Does not wait: call
  // drain() for that. Any thread.
  void stop() const {
    const auto node = this->pin();
    control_->stop_source();
  }

  // Sets what happens when this source fails: see failure.hpp. Returns the same source.
  Source on_error(ErrorPolicy policy) const& { return this->with_policy(*this, std::move(policy)); }
  // The same for a variable. Returns a reference to it.
  Source& on_error(ErrorPolicy policy) & { return this->with_policy(*this, std::move(policy)); }

  // Sets the name that errors, logs and pictures show. Returns the same source.
  Source named(std::string name) const& { return this->with_name(*this, std::move(name)); }
  // The same for a variable. Returns a reference to it.
  Source& named(std::string name) & { return this->with_name(*this, std::move(name)); }

 private:
  detail::SourceControl* control_;
};

}  // namespace penstock
