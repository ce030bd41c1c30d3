#include "penstock/detail/time/watermark_pause.hpp"

#include <algorithm>

#include "penstock/detail/sources/source_pace.hpp"

namespace penstock::detail {

bool WatermarkPause::must_wait(std::size_t side) {
  const Upstreams& own = *inputs_[side];
  const Upstreams& other = *inputs_[1 - side];
  if (own.is_over() || other.is_over() || other.deserted() || own.input_watermark() <= other.input_watermark())
    return false;
  return std::ranges::all_of(sources_of(1 - side), [](const Source& source) {
    const SourcePace* const pace = source.pace.get();
    if (source.life->closed()) return true;
    return pace != nullptr && pace->kind() != SourcePace::Kind::kLive &&
           (pace->run() == SourcePace::Run::kRunning || pace->has_caught_up());
  });
}

bool WatermarkPause::may_pause(const SourcePace& source) const { return source.kind() == SourcePace::Kind::kFinite; }

}  // namespace penstock::detail
