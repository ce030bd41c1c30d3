// Unpacks any bytes as a piece of the state file, and packs pieces that consist of any entries. The code for SSSE3 and
// the portable code must agree, and a piece that was packed must return.
#include <algorithm>
#include <optional>

#include "runtime/persist/piece_packing.hpp"
#include "runtime/state/state_pages.hpp"
#include "tests/fuzz/target.hpp"

namespace penstock::fuzz::pieces {
namespace {

using detail::PackingCode;

// Returns no value if the packed form is refused.
std::optional<std::string> unpacked(std::string_view packed, std::size_t size, PackingCode code) {
  // This copy has no spare capacity, so AddressSanitizer sees a load beyond its end.
  const std::vector<char> exact(packed.begin(), packed.end());
  std::string buffer;
  try {
    return std::string(detail::unpack_piece({exact.data(), exact.size()}, size, buffer, code));
  } catch (const detail::DamagedPages&) {
    return std::nullopt;
  }
}

// Returns the piece after it has checked that both codes give the same.
std::optional<std::string> check_unpacking(std::string_view packed, std::size_t size) {
  std::optional<std::string> piece = unpacked(packed, size, PackingCode::kFastest);
  PENSTOCK_CHECK(piece == unpacked(packed, size, PackingCode::kPortable));
  PENSTOCK_CHECK(!piece || piece->size() == size);
  return piece;
}

// A piece must be longer than the fuzzer's inputs to be packed, so it repeats the entries.
void check_round_trip(std::string_view entries, std::size_t size) {
  if (entries.empty()) return;
  std::string piece;
  while (piece.size() < size) piece += entries.substr(0, size - piece.size());
  std::string fastest_buffer;
  std::string portable_buffer;
  const std::optional<std::string_view> packed = detail::pack_piece(piece, fastest_buffer);
  PENSTOCK_CHECK(packed == detail::pack_piece(piece, portable_buffer, PackingCode::kPortable));
  PENSTOCK_CHECK(!packed || check_unpacking(*packed, size) == piece);
}

// An input begins with a byte that chooses the check, and with two bytes for the size of the piece.
void run(std::string_view input) {
  const bool is_packed = take_byte(input) % 2 == 0;
  const std::size_t low = take_byte(input);
  // The sizes begin with the least one that can be unpacked, and end above kPagePieceBytes.
  const std::size_t size = 24 + low + std::size_t{256} * take_byte(input);
  if (is_packed) {
    check_unpacking(input, size);
  } else {
    check_round_trip(input, std::min(size, detail::kPagePieceBytes));
  }
}

Seeds seeds() {
  using namespace std::string_literals;
  // This piece has 40 bytes: 16 at the start, two groups with one and two stored bytes, and 8 at the end.
  const std::string packed = "\x10"s + "0123456789abcdef" + "\x01\x81" + "xyz" + "the rest";
  PENSTOCK_CHECK(check_unpacking(packed, 40) == "0123456789abcdefx1234567y9abcdezthe rest");
  return {"\0\x10\0"s + packed, "\1\xFF\x0F"s + "one entry of a page, 1;one entry of a page, 2;"};
}

const Registration kRegistration({"pieces", InputForm::kBytes, run, seeds});

}  // namespace
}  // namespace penstock::fuzz::pieces
