#include "penstock/sources/filenames.hpp"

#include <memory>
#include <optional>
#include <utility>

#include "penstock/sources/from_coroutine.hpp"
#include "runtime/sources/change_watch.hpp"
#include "runtime/sources/name_finder.hpp"

namespace penstock {
namespace {

// State that survives stop(). The finder is made at the first start(), because it takes an inotify instance.
struct NamesFound {
  NamesFound(std::string chosen, Duration interval) : pattern(std::move(chosen)), poll_interval(interval) {}

  detail::NameFinder& need_finder() { return finder ? *finder : finder.emplace(pattern); }

  const std::string pattern;
  const Duration poll_interval;
  std::optional<detail::NameFinder> finder;
};

asio::awaitable<void> emit_filenames(Emitter<std::string> out, std::shared_ptr<NamesFound> names) {
  auto& finder = names->need_finder();
  detail::ChangeWait changes(out.loop(), finder.watch());
  for (;;) {
    finder.look();
    while (auto path = finder.next()) co_await out.emit(std::move(*path));
    co_await changes.wait(names->poll_interval);
  }
}

}  // namespace

Source<std::string> filenames(const std::string& pattern, FilenamesOptions options) {
  options.poll_interval.positive("filenames(): poll_interval");
  options.max_names.at_least(1, "filenames(): max_names");
  if (pattern.empty()) throw Error("filenames(): the pattern is empty: name a folder, or a path with * and ?");
  if (pattern.find("**") != std::string::npos) {
    throw Error("filenames(): ** is not supported: * matches any name in one folder, as in \"/data/*/*.csv\"");
  }
  const LoopRef loop = std::exchange(options.loop, {});
  const auto names = std::make_shared<NamesFound>(pattern, options.poll_interval);
  return detail::make_coroutine_source<std::string>(
      "filenames", [names](Emitter<std::string> out) { return emit_filenames(out, names); },
      {.loop = loop, .saves = [names](SavedState& saved) { names->need_finder().saves(saved); }});
}

}  // namespace penstock
