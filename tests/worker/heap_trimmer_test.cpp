#include "worker/system/heap_trimmer.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "worker/system/process_stat.hpp"

namespace penstock::worker {
namespace {

TEST(HeapTrimmer, GivesFreedMemoryBackOnlyAboveHalfOfTheLimit) {
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
  GTEST_SKIP() << "the sanitizer has its own allocator";
#endif
  constexpr std::uint64_t kMuch = std::uint64_t{64} << 20;
  constexpr std::size_t kPiece = 60'000;
  std::vector<std::string> pieces(2 * kMuch / kPiece, std::string(kPiece, 'x'));
  // The remaining pieces keep free() from giving the memory back.
  for (std::size_t i = 0; i < pieces.size(); ++i) {
    if (i % 50 != 0) std::string().swap(pieces[i]);
  }
  const std::uint64_t before = resident_bytes(getpid());
  ASSERT_GT(before, kMuch);

  HeapTrimmer(0).check();
  HeapTrimmer(4 * before).check();
  EXPECT_GT(resident_bytes(getpid()), before - kMuch);
  HeapTrimmer(before).check();
  EXPECT_LT(resident_bytes(getpid()), before - kMuch);
}

}  // namespace
}  // namespace penstock::worker
