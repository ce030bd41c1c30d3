#include "runtime/connectors/schemas/avro/input.hpp"

namespace penstock::schemas {

void AvroInput::refuse(const char* why) {
  throw Mismatch{std::string("the message is damaged, or has another schema than it says: ") + why};
}

// A negative count says that the size of the block in bytes follows.
std::size_t AvroInput::next_block() {
  const std::int64_t announced = number();
  const std::uint64_t count =
      announced < 0 ? 0 - static_cast<std::uint64_t>(announced) : static_cast<std::uint64_t>(announced);
  if (announced < 0) number();
  if (count > items_left_) refuse("it announces more items than it can have");
  items_left_ -= count;
  return count;
}

void AvroInput::skip_other(const AvroType& type) {
  using Is = AvroType::Kind;
  switch (type.kind) {
    case Is::kNull:
      return;
    case Is::kBoolean:
      return static_cast<void>(boolean());
    case Is::kInt:
    case Is::kLong:
      return static_cast<void>(number());
    case Is::kFloat:
    case Is::kDouble:
      return static_cast<void>(take(type.kind == Is::kFloat ? sizeof(float) : sizeof(double)));
    case Is::kBytes:
    case Is::kString:
    case Is::kFixed:
      return static_cast<void>(bytes(type));
    case Is::kEnum:
      return static_cast<void>(index(type.names.size()));
    case Is::kArray:
    case Is::kMap:
      each_item([&](std::size_t /*index*/) {
        if (type.kind == Is::kMap) bytes();
        skip(*type.parts.front());
      });
      return;
    case Is::kRecord: {
      const Level level(*this);
      for (const AvroType* const field : type.stored_parts) skip(*field);
      return;
    }
    case Is::kUnion:
      return skip(*type.parts[index(type.parts.size())]);
  }
}

void append_number(std::int64_t number, std::string& out) {
  std::uint64_t bits = static_cast<std::uint64_t>(number) << 1U ^ (number < 0 ? ~std::uint64_t{0} : 0);
  for (; bits >= 0x80; bits >>= 7U) out += static_cast<char>(bits | 0x80U);
  out += static_cast<char>(bits);
}

void append_bytes(std::string_view bytes, std::string& out) {
  append_number(static_cast<std::int64_t>(bytes.size()), out);
  out += bytes;
}

}  // namespace penstock::schemas
