// Lets workers encode the rows of a file sink. It has the step that gives their bytes to the sink, and the encoder for
// sinks that write one line for each element.
#include "penstock/detail/nodes/encoding_sink.hpp"

#include <utility>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "penstock/detail/tasks/function_codec.hpp"
#include "penstock/error.hpp"
#include "runtime/nodes/block_step.hpp"
#include "runtime/tasks/described.hpp"

namespace penstock::detail {
namespace {

// Gives a file sink the rows that a worker has encoded for it.
class SinkStep final : public BlockStep {
 public:
  SinkStep(NodeBase& its_node, EncodingSink& sink, std::string encoder)
      : BlockStep(its_node, StepOperation::kEncodeRows, std::move(encoder)), sink_(sink) {
    sent.wants_large_blocks = sink.wants_large_blocks();
  }

  bool deliver(const Section& section, NodeBase& from, const OutputCursor& /*cursor*/,
               Delivery& delivery) const override {
    count_work_of_worker(section.elements);
    // With a state in PostgreSQL, a sink may write only while this copy of the program is in charge.
    // element_enters() returns false if another copy has taken over.
    NodeSnapshotter* const snapshotter = node.snapshotter();
    if (snapshotter == nullptr || snapshotter->element_enters(*node.inlets().front(), from, nullptr, delivery))
      guarded(node, delivery, [&] { sink_.write_encoded(section.content, delivery); });
    return false;
  }

 private:
  EncodingSink& sink_;
};

}  // namespace

// Encoded rows have no event times, which a sink after event_time() may need.
std::unique_ptr<BlockStep> EncodingSink::make_step(PlanContext& context) {
  std::string encoder;
  if (context.timestamps != nullptr || !describe_encoder(encoder)) return nullptr;
  return std::make_unique<SinkStep>(*context.node, *this, std::move(encoder));
}

void SinkEncoder::describe(Make make, std::string& out) { encode_code(reinterpret_cast<const void*>(make), out); }

void describe_lines(AppendText append, const std::string& end_of_line, std::string& out) {
  // A worker calls `make`, which reads the two values that are encoded after it below.
  const auto make = [](Decoder& in) {
    const auto sent = decode_code_as<AppendText>(in);
    std::string end;
    return sent != nullptr && in.read(end) ? encoder_of_lines(sent, std::move(end)) : SinkEncoder();
  };
  SinkEncoder::describe(make, out);
  encode_code(reinterpret_cast<const void*>(append), out);
  penstock::encode(end_of_line, out);
}

SinkEncoder encoder_of_lines(std::function<void(const void*, std::string&)> append, std::string end_of_line) {
  return {[append = std::move(append), end = std::move(end_of_line)](const void* element, std::string& rows) {
            append(element, rows);
            for (const char c : end) rows += c;
          },
          [](std::string_view rows, std::size_t /*count*/, std::string& out) { out += rows; }};
}

}  // namespace penstock::detail
