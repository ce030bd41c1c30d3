#include "runtime/nodes/write_burst.hpp"

#include <utility>

#include "penstock/detail/nodes/text_file.hpp"

namespace penstock::detail {
namespace {

thread_local WriteBurst* open_burst = nullptr;

}  // namespace

WriteBurst::WriteBurst(const Loop* loop) : loop_(loop), outer_(std::exchange(open_burst, this)) {
  if (outer_ != nullptr) outer_->write();
}

WriteBurst::~WriteBurst() {
  write();
  open_burst = outer_;
}

std::exception_ptr WriteBurst::end() {
  write();
  return std::exchange(error_, nullptr);
}

bool WriteBurst::takes(TextFile& file, const Loop* loop, bool can_wait) {
  if (open_burst == nullptr || open_burst->loop_ != loop) return false;
  if (open_burst->waiting_ != &file) open_burst->write();
  if (!can_wait || open_burst->error_) return false;
  open_burst->waiting_ = &file;
  return true;
}

void WriteBurst::forget(const TextFile& file) {
  if (open_burst != nullptr && open_burst->waiting_ == &file) open_burst->waiting_ = nullptr;
}

void WriteBurst::write() {
  TextFile* const file = std::exchange(waiting_, nullptr);
  try {
    if (file != nullptr && !file->waiting_.empty()) file->append("", "", Token(), 0, nullptr);
  } catch (...) {
    if (!error_) error_ = std::current_exception();
  }
}

}  // namespace penstock::detail
