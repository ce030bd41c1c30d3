#include "penstock/detail/tasks/function_codec.hpp"

namespace penstock::detail {
namespace {

bool read(Decoder& in, CodeReference& out) { return in.read(out.build_id) && in.read(out.offset); }

}  // namespace

void encode_code(const void* code, std::string& out) {
  const CodeReference reference = reference_to_code(code);
  encode(reference.build_id, out);
  encode(reference.offset, out);
}

bool code_not_loaded(Decoder& in) { return in.fail("its function belongs to a module that is not loaded here"); }

const void* decode_code(Decoder& in) {
  CodeReference reference;
  if (!read(in, reference)) return nullptr;
  const void* const code = find_code(reference);
  if (code == nullptr) code_not_loaded(in);
  return code;
}

std::string name_of_encoded_code(std::string_view encoded) {
  Decoder in(encoded);
  CodeReference reference;
  const void* const code = read(in, reference) ? find_code(reference) : nullptr;
  return code == nullptr ? "function" : name_of_code(code);
}

}  // namespace penstock::detail
