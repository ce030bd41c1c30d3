// Measures what joins cost on workers: a pipeline for detector frames, against a chain of the same functions.
//
//   frames_bench FRAMES MICROSECONDS [THREADS]
//
// Each function works for so many microseconds. Without THREADS, two worker processes compute. With it, two workers of so many
// threads sleep instead, which stands for a larger cluster. Both graphs run in turn, and the program prints their median rates.
#include <algorithm>
#include <chrono>
#include <iostream>
#include <penstock/penstock.hpp>
#include <string>
#include <thread>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;
using Image = std::vector<float>;

constexpr std::size_t kPixels = 4096;
constexpr int kFramesForDark = 100;
constexpr int kRounds = 5;

struct Effort {
  long microseconds = 0;
  bool sleeps = false;

  void spend() const {
    const Clock::time_point end = Clock::now() + std::chrono::microseconds(microseconds);
    if (sleeps) std::this_thread::sleep_until(end);
    while (Clock::now() < end) {
    }
  }
};

Image load(int number, Effort effort) {
  effort.spend();
  Image image(kPixels, static_cast<float>(number));
  return image;
}
Image combine(Image image, const Image& other, Effort effort) {
  effort.spend();
  for (std::size_t i = 0; i < kPixels; ++i) image[i] -= other[i];
  return image;
}
Image mask_of(const Image& image, Effort effort) {
  effort.spend();
  return image;
}
Image combine_alone(const Image& image, Effort effort) { return combine(image, image, effort); }
float first_pixel(const Image& image) { return image.front(); }

// A frame minus its own mask is 0, so the sum shows whether the pairs are right.
double rate_of(bool has_joins, int count, Effort effort) {
  const penstock::Stream<int> frames;
  const penstock::Stream<int> darks;
  const auto images = frames.scatter().map(load, effort);
  const auto with_joins = [&] {
    const auto corrected =
        images.combine_latest(darks.scatter().map(load, effort), {.emit_on = {0}}).starmap(combine, effort);
    return corrected.map(mask_of, effort).combine_latest(corrected, {.emit_on = {1}}).starmap(combine, effort);
  };
  const auto results =
      has_joins ? with_joins() : images.map(combine_alone, effort).map(mask_of, effort).map(combine_alone, effort);
  int right = 0;
  results.map(first_pixel).gather().sink([&right](float pixel) { right += pixel == 0 ? 1 : 0; });

  const Clock::time_point begin = Clock::now();
  for (int frame = 0; frame < count; ++frame) {
    if (frame % kFramesForDark == 0) darks.emit(0);
    frames.emit(frame);
  }
  frames.drain();
  if (right != count) throw penstock::Error(std::to_string(count - right) + " frames are wrong or missing");
  return count / std::chrono::duration<double>(Clock::now() - begin).count();
}

double median_of(std::vector<double> all) {
  std::ranges::sort(all);
  return all[all.size() / 2];
}

}  // namespace

int main(int argc, char** argv) try {
  penstock::init();
  if (argc < 3) throw penstock::Error("usage: frames_bench FRAMES MICROSECONDS [THREADS]");
  const int count = std::stoi(argv[1]);
  const Effort effort{std::stol(argv[2]), argc > 3};
  const auto client =
      penstock::Client::local({.workers = 2, .threads = argc > 3 ? std::stoi(argv[3]) : 1, .dashboard = false});
  client.wait_for_workers(2);
  std::vector<double> chain;
  std::vector<double> joins;
  for (int round = 0; round < kRounds; ++round) {
    chain.push_back(rate_of(false, count, effort));
    joins.push_back(rate_of(true, count, effort));
  }
  std::cout << "frames per second: " << median_of(chain) << " in a chain, " << median_of(joins) << " with joins, ratio "
            << median_of(joins) / median_of(chain) << '\n';
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
