// Remembers how a file looked when one of its records failed, so that a later run can tell a correction from new data.
#include "runtime/sources/folder/bad_records.hpp"

#include <algorithm>
#include <string>
#include <string_view>

#include "runtime/files/checksum.hpp"

namespace penstock::detail {
namespace {

// The checksum covers at most this many bytes at the start of a file. It reads them in pieces of the next size.
constexpr std::uint64_t kMostComparedBytes = std::uint64_t{64} << 20;
constexpr std::uint64_t kComparedAtOnce = std::uint64_t{64} << 10;
// This many lines near the start are remembered, to recognise the file after a correction.
constexpr std::size_t kSampledLines = 8;

std::uint64_t checksum_of_start(const InputFile& file, std::uint64_t size) {
  Checksum sum;
  for (std::uint64_t at = 0; at < size; at += kComparedAtOnce)
    sum.add(file.bytes_at(at, std::min(kComparedAtOnce, size - at)));
  return sum.all_bits();
}

// Returns the checksums of the complete lines near the start, without the first one, which may be a header.
std::vector<std::uint64_t> checksums_of_lines(const InputFile& file) {
  const std::string start = file.bytes_at_hand(0, kComparedAtOnce);
  std::vector<std::uint64_t> sums;
  for (std::size_t begin = 0, end = 0; (end = start.find('\n', begin)) != std::string::npos; begin = end + 1) {
    std::string_view line = std::string_view(start).substr(begin, end - begin);
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (begin > 0 && !line.empty()) sums.push_back(Checksum().add(line).all_bits());
  }
  return sums;
}

}  // namespace

void BadRecords::add(const InputFile& file, bool is_handled) {
  if (!is_handled) ++raised_;
  // Only the first bad record takes the checksums.
  if (checked_bytes_ > 0) return;
  const std::uint64_t size = std::min(file.status().size, kMostComparedBytes);
  // The lines are sampled only if the bytes must be read anyway, because the loop must not wait for the network.
  checksum_ = file.fingerprint([&] {
    const std::vector<std::uint64_t> lines = checksums_of_lines(file);
    lines_.resize(std::min(lines.size(), kSampledLines));
    for (std::size_t i = 0; i < lines_.size(); ++i) lines_[i] = lines[i * lines.size() / lines_.size()];
    return checksum_of_start(file, size);
  });
  checked_bytes_ = size;
}

bool BadRecords::has_changed(const InputFile& file) const {
  return checked_bytes_ > 0 && file.fingerprint([&] { return checksum_of_start(file, checked_bytes_); }) != checksum_;
}

bool BadRecords::is_corrected_in(const InputFile& file) const {
  if (raised_ > 0 || lines_.empty()) return raised_ > 0;
  const std::vector<std::uint64_t> now = checksums_of_lines(file);
  const auto kept =
      std::ranges::count_if(lines_, [&now](std::uint64_t line) { return std::ranges::find(now, line) != now.end(); });
  return 2 * kept >= std::ssize(lines_);
}

void BadRecords::saves(SavedState& saved, bool is_followed) {
  if (!(saved.is_loading() ? saved.has_more() : checked_bytes_ > 0 || is_followed)) return;
  saved.numbers(raised_, checked_bytes_, checksum_);
  saved.require(checked_bytes_ <= kMostComparedBytes);
  lines_.resize(saved.count(lines_.size()));
  for (std::uint64_t& line : lines_) saved.numbers(line);
}

}  // namespace penstock::detail
