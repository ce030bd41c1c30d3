#include "penstock/detail/nodes/encoding_sink.hpp"

#include <utility>

#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/tasks/function_codec.hpp"
#include "penstock/error.hpp"
#include "runtime/tasks/described.hpp"

namespace penstock::detail {

void SinkEncoder::describe(Make make, std::string& out) { encode_code(reinterpret_cast<const void*>(make), out); }

void describe_lines(AppendText append, const std::string& end_of_line, std::string& out) {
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
