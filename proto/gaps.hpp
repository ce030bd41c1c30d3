// The input of a task may have *gaps*, in which the results of other tasks belong. The client, the scheduler and the worker
// each fill the gaps for which they have the results. The top of cluster.proto has the rules.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/cord.h"

namespace penstock::proto_gaps {

// The result with this key belongs before the byte `at` of the input.
struct Gap {
  std::uint64_t at = 0;
  std::uint64_t key = 0;

  friend bool operator==(const Gap&, const Gap&) = default;
};

// A result that travels on its own, so that the gaps of several tasks can refer to it.
struct KeyedResult {
  std::uint64_t key = 0;
  absl::Cord value;
};

// A smaller result is copied into each input that needs it, which is cheaper than remembering who has it.
inline constexpr std::size_t kLeastReferredBytes = 1024;

// A client may pin results of this size together in the scheduler.
inline constexpr std::size_t kMostPinnedBytes = std::size_t{32} << 20;

// Copies a value into one piece, so that inputs share it cheaply. A Cord would cut it into pages.
inline absl::Cord cord_of(const std::string& value) {
  return value.size() < kLeastReferredBytes ? absl::Cord(value) : absl::Cord(std::string(value));
}

// Gaps come from other processes, so check them before you use a Splicer.
inline bool are_valid(std::span<const Gap> gaps, std::size_t input_bytes) {
  return std::ranges::is_sorted(gaps, {}, &Gap::at) && (gaps.empty() || gaps.back().at <= input_bytes);
}

// In a message, each gap is two numbers. An incomplete one is decoded as invalid.
template <class Numbers>
void encode(std::span<const Gap> gaps, Numbers& to) {
  for (const Gap& gap : gaps) {
    to.Add(gap.at);
    to.Add(gap.key);
  }
}
template <class Numbers>
std::vector<Gap> decode(const Numbers& from) {
  std::vector<Gap> gaps(static_cast<std::size_t>(from.size() + 1) / 2, Gap{.at = UINT64_MAX});
  for (int i = 0; i + 1 < from.size(); i += 2) gaps[static_cast<std::size_t>(i / 2)] = {from[i], from[i + 1]};
  return gaps;
}

// These convert the uploads of the message ResultNews.
template <class News>
void add_uploads(std::span<const KeyedResult> results, News& to) {
  for (const KeyedResult& result : results) {
    auto& uploaded = *to.add_uploaded();
    uploaded.set_key(result.key);
    absl::CopyCordToString(result.value, uploaded.mutable_value());
  }
}
template <class News>
std::vector<KeyedResult> uploads_of(const News& news) {
  std::vector<KeyedResult> results;
  for (const auto& uploaded : news.uploaded()) results.push_back({uploaded.key(), cord_of(uploaded.value())});
  return results;
}

// Copies an input from its beginning to its end, and inserts values into the copy. The input must outlive the splicer.
class Splicer {
 public:
  explicit Splicer(const absl::Cord& input) : input_(input) {}

  // Copies the bytes before `at`, and returns the position of that byte in the copy.
  std::size_t advance_to(std::size_t at) {
    if (at > done_) copy_.Append(input_.Subcord(done_, at - done_));
    done_ = at;
    return copy_.size();
  }
  void insert(std::size_t at, const absl::Cord& value) {
    advance_to(at);
    copy_.Append(value);
  }
  absl::Cord finish() {
    advance_to(input_.size());
    return std::move(copy_);
  }

 private:
  const absl::Cord& input_;
  std::size_t done_ = 0;
  absl::Cord copy_;
};

}  // namespace penstock::proto_gaps
