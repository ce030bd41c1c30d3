// Counts in a small file how often a program has started from the same snapshot, to notice repeated crashes.
#include "runtime/persist/crash_loop_detector.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <filesystem>
#include <system_error>
#include <utility>

namespace penstock::detail {

CrashLoopDetector::CrashLoopDetector(const std::string& state_file, std::uint64_t loaded) {
  constexpr auto kSize = static_cast<ssize_t>(sizeof(Page));
  if (state_file.empty()) return;
  std::error_code ignored;
  const std::string path = std::filesystem::absolute(state_file + "-starts", ignored);
  const int file = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
  if (file < 0) return;
  // A file of another size belongs to somebody else.
  if (const off_t size = ::lseek(file, 0, SEEK_END); size == 0 || size == kSize) {
    path_ = path;
    if (Page last; ::pread(file, &last, sizeof(Page), 0) == kSize && last.snapshot == loaded) before_ = last;
    // This run has written the loaded snapshot again, so the next run would load the number after it.
    const Page now{loaded + 1, before_.starts + 1};
    if (::pwrite(file, &now, sizeof(Page), 0) == kSize && crashes() > 0) {
      void* const page = ::mmap(nullptr, sizeof(Page), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
      if (page != MAP_FAILED) mapped_ = static_cast<Page*>(page);
    }
  }
  ::close(file);
}

CrashLoopDetector::~CrashLoopDetector() {
  if (mapped_ != nullptr) ::munmap(mapped_, sizeof(Page));
}

void CrashLoopDetector::clear() {
  if (!path_.empty()) ::unlink(std::exchange(path_, "").c_str());
}

}  // namespace penstock::detail
