#include "penstock/detail/nodes/encoding_sink.hpp"

#include "penstock/detail/tasks/function_codec.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {

void SinkEncoder::describe(Make make, std::string& out) { encode_code(reinterpret_cast<const void*>(make), out); }

SinkEncoder SinkEncoder::read(Decoder& in) {
  const auto make = reinterpret_cast<Make>(const_cast<void*>(decode_code(in)));
  SinkEncoder encoder = make != nullptr ? make(in) : SinkEncoder();
  if (!encoder.add) throw Error("the encoder of a sink is invalid: " + in.error());
  return encoder;
}

SinkEncoder SinkEncoder::from(std::string_view description) {
  Decoder in(description);
  return read(in);
}

}  // namespace penstock::detail
