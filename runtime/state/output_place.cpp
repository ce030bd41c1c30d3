// Recognises a sink's output file after a restart, so that the sink never cuts back a file that belongs to somebody
// else.
#include "runtime/state/output_place.hpp"

#include <filesystem>
#include <fstream>

#include "penstock/saved_state.hpp"

namespace penstock::detail {
namespace {

std::string some_bytes_from(const std::string& path, std::uint64_t offset) {
  std::string bytes(4096, '\0');
  std::ifstream in(path, std::ios::binary);
  in.seekg(static_cast<std::streamoff>(offset)).read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  bytes.resize(static_cast<std::size_t>(in.gcount()));
  return bytes;
}

}  // namespace

OutputPlace OutputPlace::of(const std::string& path, const std::string& state_file) {
  const std::filesystem::path real = real_path(path);
  return {real, real.lexically_relative(real_path(state_file).parent_path()), stamp_of_target(real),
          stamp_of_target(state_file)};
}

void OutputPlace::saves(SavedState& saved) {
  if (!saved.has_more()) return;
  saved.text(path);
  saved.text(from_state);
  file.saves_identity(saved);
  state.saves_identity(saved);
}

bool OutputPlace::leads_to(const OutputPlace& now) const {
  return is_known() && (file.is_same_file(now.file) || path == now.path || from_state == now.from_state);
}

bool OutputPlace::was_copied_to(const OutputPlace& now, std::uint64_t offset, bool is_recognised) const {
  // A copy of the whole job has another state file, and its output has the same path relative to that file.
  if (state.is_same_file(now.state) || from_state != now.from_state) return false;
  // If the original is gone, there is nothing to compare the copy with.
  if (!stamp_of_target(path).is_same_file(file)) return is_recognised || path == now.path;
  const std::string original = some_bytes_from(path, offset);
  return original.starts_with(some_bytes_from(now.path, offset));
}

}  // namespace penstock::detail
