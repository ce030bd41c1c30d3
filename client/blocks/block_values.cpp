// Reads the values that StepRunner::append() has written. Each has its line and its size before it.
#include "client/blocks/block_values.hpp"

#include <algorithm>

#include "client/blocks/block_output.hpp"
#include "penstock/detail/tables/prefetch.hpp"

namespace penstock::detail {

[[gnu::flatten]] std::span<const std::string_view> BlockValues::read_batch() {
  constexpr std::size_t kCacheLine = 64;
  constexpr std::size_t kPrefetchedBytes = 4096;
  // Another core has written the bytes. Without prefetching, the loop below would wait for each cache line in turn.
  for (; prefetched_ < std::min(unread_.size(), kPrefetchedBytes); prefetched_ += kCacheLine)
    prefetch_line(&unread_[prefetched_]);
  const std::size_t left = std::exchange(left_, 0);
  const std::size_t size = std::min(left, Upcoming::kMost);
  Decoder in(unread_);
  for (std::size_t i = 0; i < size; ++i) {
    lines_[i] = output_->read_line(in);
    if (!in.view(values_[i])) refuse_block_results(in);
  }
  if (size == left && in.left() > 0) refuse_block_results(in);
  const std::size_t read = unread_.size() - in.left();
  unread_.remove_prefix(read);
  prefetched_ -= std::min(prefetched_, read);
  left_ = left;
  size_ = size;
  taken_ = 0;
  return {values_.data(), size};
}

}  // namespace penstock::detail
