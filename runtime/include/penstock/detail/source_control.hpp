// The interface through which start() and stop() control a source.
#pragma once

namespace penstock::detail {

class Delivery;
class OutletBase;

class SourceControl {
 public:
  virtual ~SourceControl() = default;
  virtual void start_source() = 0;
  virtual void stop_source() = 0;
  // Stops the source because nobody needs its elements any more. Waits for an element that is being delivered.
  virtual void stop_unheard() { stop_source(); }
  // Ends the stream of the stopped source for a close(), which waits for `delivery`.
  virtual void end_source(OutletBase& outlet, Delivery& delivery);
};

}  // namespace penstock::detail
