// Lets the workers that read blocks of a file also encode and compress the results for a file sink, so that the client
// only has to write bytes. The sink derives from EncodingSink, and writes a *description* of its encoder: bytes that
// name a function and its settings. A worker makes a SinkEncoder from that description, and encodes the rows of its
// block. The sink then gets the result in write_encoded().
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "penstock/detail/nodes/offload.hpp"

namespace penstock {
class Decoder;
}

namespace penstock::detail {

class Delivery;

// The half of a sink that runs on a worker. It keeps no rows between its calls, and it is not thread-safe.
struct SinkEncoder {
  // A description begins with the address of such a function. The worker calls it to read the rest of the description.
  // Its result is empty if that fails.
  using Make = SinkEncoder (*)(Decoder& in);
  // Begins a description with this function.
  static void describe(Make make, std::string& out);
  explicit operator bool() const { return add != nullptr; }

  // Appends one element. If it throws, the caller removes the new bytes, and leaves the element to the client.
  std::function<void(const void* element, std::string& rows)> add;
  // Appends the input of write_encoded() to `out`. `rows` has the results of `count` calls of add(), and is not a part
  // of `out`.
  std::function<void(std::string_view rows, std::size_t count, std::string& out)> pack;
};

// For sinks that write one line for each element. An AppendText appends the text of an element, without the end of the
// line. describe_lines() appends the description of such an encoder, and encoder_of_lines() makes the encoder itself.
using AppendText = void (*)(const void* element, std::string& out);
void describe_lines(AppendText append, const std::string& end_of_line, std::string& out);
SinkEncoder encoder_of_lines(std::function<void(const void*, std::string&)> append, std::string end_of_line);

// The node of a file sink inherits from this class, which makes the sink's step from three functions. write_encoded()
// runs on the node's loop. One other thread may call the other functions meanwhile.
class EncodingSink : public Offload {
 public:
  std::unique_ptr<BlockStep> make_step(PlanContext& context) final;

  // Appends the description of a SinkEncoder. Returns false if the sink needs the elements themselves. Throws
  // std::runtime_error for code in a module without a build-id.
  virtual bool describe_encoder(std::string& out) = 0;
  // Returns whether each pack() should get as many rows as possible, because it makes a row group of them.
  virtual bool wants_large_blocks() const { return false; }
  // Takes the result of one pack() instead of its elements. It may throw and hold the delivery, like receive().
  virtual void write_encoded(std::string_view bytes, Delivery& delivery) = 0;

 protected:
  ~EncodingSink() = default;
};

}  // namespace penstock::detail
