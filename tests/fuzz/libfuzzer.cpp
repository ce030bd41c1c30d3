// Connects the one target of a program with libFuzzer, and mutates inputs that consist of fields.
#include <algorithm>
#include <array>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <random>

#include "tests/fuzz/fields.hpp"
#include "tests/fuzz/target.hpp"

extern "C" std::size_t LLVMFuzzerMutate(std::uint8_t* data, std::size_t size, std::size_t max_size);

namespace penstock::fuzz {
namespace {

// Inputs without fields grow only to this size. Their targets have small limits, and longer inputs would be slower.
constexpr std::size_t kMostGrownBytes = 512;

class Mutator {
 public:
  explicit Mutator(unsigned seed) : random_(seed) {}

  void change_fields(Fields& fields) {
    if (fields.empty() || below(16) == 0) return insert(fields, new_field());
    const auto chosen = fields.begin() + static_cast<std::ptrdiff_t>(below(fields.size()));
    switch (below(20)) {
      case 0:
        fields.erase(chosen);
        return;
      case 1:
        return insert(fields, *chosen);
      case 2:
        return std::swap(*chosen, fields[below(fields.size())]);
      default:
        return change_field(*chosen);
    }
  }

  // Inserts some consecutive fields of another input.
  void cross(Fields& fields, const Fields& other) {
    const auto begin = other.begin() + static_cast<std::ptrdiff_t>(below(other.size() + 1));
    const auto end = begin + std::min(other.end() - begin, static_cast<std::ptrdiff_t>(1 + below(8)));
    fields.insert(fields.begin() + static_cast<std::ptrdiff_t>(below(fields.size() + 1)), begin, end);
  }

  std::size_t below(std::size_t end) { return random_() % end; }

 private:
  static constexpr std::size_t kFieldIds = 18;  // the largest message has so many fields

  void insert(Fields& fields, Field field) {
    fields.insert(fields.begin() + static_cast<std::ptrdiff_t>(below(fields.size() + 1)), std::move(field));
  }

  Field new_field() {
    const auto id = static_cast<std::uint32_t>(1 + below(below(2) == 0 ? 6 : kFieldIds));
    if (below(2) == 0) return {id, number_near(0)};
    return {id, below(2) == 0 ? std::string() : bytes_of({new_field()})};
  }

  void change_field(Field& field) {
    if (field.type == Field::Type::kNumber) {
      field.number = number_near(field.number);
    } else if (field.type == Field::Type::kDouble) {
      overwrite_number(field.bytes);
    } else if (Fields inner = fields_of(field.bytes); bytes_of(inner) == field.bytes && below(8) != 0) {
      change_fields(inner);
      field.bytes = bytes_of(inner);
    } else if (field.bytes.size() >= sizeof(std::uint64_t) && below(2) == 0) {
      overwrite_number(field.bytes);
    } else {
      const std::size_t size = field.bytes.size();
      field.bytes.resize(size + 64);
      field.bytes.resize(LLVMFuzzerMutate(reinterpret_cast<std::uint8_t*>(field.bytes.data()), size, size + 64));
    }
  }

  void overwrite_number(std::string& bytes) {
    std::uint64_t number = 0;
    std::size_t at = below(bytes.size() - sizeof number + 1);
    if (below(2) == 0) at -= at % sizeof number;
    std::memcpy(&number, bytes.data() + at, sizeof number);
    number = number_near(number);
    std::memcpy(bytes.data() + at, &number, sizeof number);
  }

  // Prefers small numbers, which are valid ids, and the limits of the integer types.
  std::uint64_t number_near(std::uint64_t old) {
    constexpr std::array<unsigned, 5> kBits{31, 32, 62, 63, 63};
    switch (below(6)) {
      case 0:
        return old + below(5) - 2;
      case 1:
        return old ^ std::uint64_t{1} << below(8);
      case 2:
        return below(16);
      case 3:
        return (std::uint64_t{1} << kBits[below(kBits.size())]) + below(3) - 1;
      case 4:
        return ~std::uint64_t{0} - below(2);
      default:
        return random_() >> below(64);
    }
  }

  std::mt19937_64 random_;
};

const Target& the_target() { return targets().front(); }

std::string_view text_of(const std::uint8_t* data, std::size_t size) {
  return {reinterpret_cast<const char*>(data), size};
}

std::size_t put(std::string_view bytes, std::uint8_t* to, std::size_t max_size) {
  return bytes.copy(reinterpret_cast<char*>(to), max_size);
}

}  // namespace

#pragma GCC visibility push(default)

// Writes the seeds into the folder that PENSTOCK_FUZZ_SEEDS names, before libFuzzer reads its corpus.
extern "C" int LLVMFuzzerInitialize(int* /*argc*/, char*** /*argv*/) {
  PENSTOCK_CHECK(targets().size() == 1);
  const char* const folder = std::getenv("PENSTOCK_FUZZ_SEEDS");
  if (folder == nullptr) return 0;
  int number = 0;
  for (const std::string& seed : the_target().seeds()) {
    std::ofstream file(std::string(folder) + "/seed-" + std::to_string(++number), std::ios::binary);
    PENSTOCK_CHECK(file << seed);
  }
  return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  the_target().run(text_of(data, size));
  return 0;
}

extern "C" std::size_t LLVMFuzzerCustomMutator(std::uint8_t* data, std::size_t size, std::size_t max_size,
                                               unsigned seed) {
  if (the_target().form == InputForm::kBytes)
    return LLVMFuzzerMutate(data, size, std::min(max_size, std::max(size, kMostGrownBytes)));
  Fields fields = fields_of(text_of(data, size));
  Mutator(seed).change_fields(fields);
  return put(bytes_of(fields), data, max_size);
}

extern "C" std::size_t LLVMFuzzerCustomCrossOver(const std::uint8_t* data, std::size_t size, const std::uint8_t* other,
                                                 std::size_t other_size, std::uint8_t* out, std::size_t max_size,
                                                 unsigned seed) {
  if (the_target().form == InputForm::kBytes) return 0;  // LLVMFuzzerMutate() crosses these inputs
  if (seed % 8 != 0) return 0;                           // otherwise every second mutation would make an input longer
  Fields fields = fields_of(text_of(data, size));
  Mutator(seed).cross(fields, fields_of(text_of(other, other_size)));
  return put(bytes_of(fields), out, max_size);
}

#pragma GCC visibility pop

}  // namespace penstock::fuzz
