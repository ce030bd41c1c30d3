// Measures what a profile costs a busy stream. See profile.sh.
//
//   profile_bench [ROUNDS]
//
// Each round runs the stream for 5 s without a profile, and then during one, until its names are known.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <ctime>
#include <penstock/runtime.hpp>
#include <string>
#include <vector>

#include "proto/profile/recordings.hpp"

namespace {

double seconds_of(clockid_t clock) {
  timespec time{};
  clock_gettime(clock, &time);
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) / 1e9;
}

volatile std::uint64_t last_mixed = 0;

// The cost of a sample grows with the depth of the stack.
[[gnu::noinline]] void mix_below(int frames) {
  if (frames > 0) mix_below(frames - 1);
  std::uint64_t value = last_mixed;
  for (int i = 0; i < 100; ++i) value = (value ^ value >> 29) * 0x9e3779b97f4a7c15 + 1;
  last_mixed = value;
}

// CPU seconds for each element.
struct Cost {
  double thread = 0;
  double process = 0;
};

template <class IsOver>
Cost run_until(penstock::Stream<int>& source, IsOver is_over) {
  const Cost before{seconds_of(CLOCK_THREAD_CPUTIME_ID), seconds_of(CLOCK_PROCESS_CPUTIME_ID)};
  double elements = 0;
  do {
    for (int i = 0; i < 1000; ++i) source.emit(30);
    elements += 1000;
  } while (!is_over());
  return {(seconds_of(CLOCK_THREAD_CPUTIME_ID) - before.thread) / elements,
          (seconds_of(CLOCK_PROCESS_CPUTIME_ID) - before.process) / elements};
}

void print_median(const char* what, std::vector<double>& shares) {
  std::ranges::sort(shares);
  std::printf("%s: %.1f %% (from %.1f to %.1f)\n", what, 100 * shares[shares.size() / 2], 100 * shares.front(),
              100 * shares.back());
}

}  // namespace

int main(int argc, char** argv) {
  using penstock::proto_profile::kUsualProfile;
  penstock::Stream<int> source;
  source.sink(mix_below);
  penstock::proto_profile::Recordings recordings;
  std::vector<double> all;
  std::vector<double> sampling;
  for (int round = argc > 1 ? std::max(std::stoi(argv[1]), 1) : 5; round > 0; --round) {
    const auto end = std::chrono::steady_clock::now() + kUsualProfile;
    const Cost without = run_until(source, [&] { return std::chrono::steady_clock::now() >= end; });
    recordings.start(1, kUsualProfile, {});
    auto parts = recordings.take_finished();
    const Cost with =
        run_until(source, [&] { return !parts.empty() || !(parts = recordings.take_finished()).empty(); });
    if (parts[1].stacks.empty()) {
      std::fprintf(stderr, "there are no samples: %s\n", parts[1].problem.c_str());
      return 1;
    }
    all.push_back(with.process / without.process - 1);
    sampling.push_back(with.process / with.thread - 1);
  }
  print_median("more CPU time for each element", all);
  print_median("of that, on the threads of the profile", sampling);
}
