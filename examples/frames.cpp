// Reduces the frames of a detector to radial profiles, in this process or on workers.
//
//   example_frames record FOLDER      writes small frames, dark frames and masks
//   example_frames local FOLDER       prints the profile of each frame
//   example_frames workers FOLDER     prints the same
//
// The name of each file begins with its number, so the order of the names is that of the measurement.
#include <chrono>
#include <iostream>
#include <penstock/penstock.hpp>
#include <string>

#include "detector.hpp"

namespace {

bool is_frame(const std::string& path) { return path.ends_with("-frame.raw"); }
bool is_dark(const std::string& path) { return path.ends_with("-dark.raw"); }
bool is_mask(const std::string& path) { return path.ends_with("-mask.raw"); }

// Takes a Stream<std::string> or a DistributedStream<std::string>.
auto profiles_of(const auto& paths) {
  const auto frames = paths.filter(is_frame).map(detector::load);
  const auto darks = paths.filter(is_dark).map(detector::load);
  const auto masks = paths.filter(is_mask).map(detector::load);
  const auto corrected = frames.combine_latest(darks, masks, {.emit_on = {0}}).starmap(detector::correct);
  return corrected.zip(corrected.map(detector::mask_outliers)).starmap(detector::radial_profile).gather();
}

void print(const detector::Profile& profile) {
  std::cout << profile.name;
  for (const double mean : profile.means) std::cout << ' ' << mean;
  std::cout << '\n';
}

}  // namespace

int main(int argc, char** argv) {
  penstock::init();
  const std::string mode = argc == 3 ? argv[1] : "";
  if (mode != "record" && mode != "local" && mode != "workers") {
    std::cerr << "usage: " << argv[0] << " record|local|workers FOLDER\n";
    return 2;
  }
  const std::string folder = argv[2];
  if (mode == "record") {
    detector::record(folder);
    return 0;
  }

  // Without {.watch = false}, the program follows a running measurement until Ctrl-C.
  const auto paths = penstock::filenames(folder + "/*.raw", {.watch = false, .settle_time = std::chrono::seconds{1}});
  if (mode == "local") {
    profiles_of(paths).sink(print);
    return penstock::run(paths);
  }
  const auto client = penstock::Client::local({.workers = 2});
  profiles_of(paths.scatter(client)).sink(print);
  return penstock::run(paths);
}
