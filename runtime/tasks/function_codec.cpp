#include "penstock/detail/tasks/function_codec.hpp"

#include "runtime/tasks/module_list.hpp"
#include "runtime/tasks/program_events.hpp"

namespace penstock::detail {
namespace {

bool read(Decoder& in, CodeReference& out) { return in.read(out.build_id) && in.read(out.offset); }

}  // namespace

void encode_code(const void* code, std::string& out) {
  if (const auto own = code_in_program(code)) {  // Each submit() comes here, so this case allocates nothing.
    encode_length(own->build_id.size(), out);
    return encode(own->offset, out.append(own->build_id));
  }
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

void encode_function_pointer(const void* code, std::string& out) {
  encode(code != nullptr, out);
  if (code == nullptr) return;
  encode_code(code, out);
  note_sent_function(code);
}

bool decode_function_pointer(Decoder& in, const void*& code) {
  bool is_set = false;
  CodeReference reference;
  code = nullptr;
  if (!in.read(is_set)) return false;
  if (!is_set) return true;
  if (!read(in, reference)) return false;
  code = find_code(reference);
  return code != nullptr || in.fail(
                                "a pointer to a function belongs to another build, or to a library that is not loaded "
                                "here: in a state, store an enum instead");
}

std::string name_of_encoded_code(std::string_view encoded) {
  Decoder in(encoded);
  CodeReference reference;
  const void* const code = read(in, reference) ? find_code(reference) : nullptr;
  return code == nullptr ? "function" : name_of_code(code);
}

}  // namespace penstock::detail
