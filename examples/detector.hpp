// The images of an X-ray detector, and the arithmetic of frames.cpp. Nothing here knows of streams.
#pragma once

#include <cmath>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <limits>
#include <random>
#include <stdexcept>
#include <string>
#include <vector>

namespace detector {

// A file has 64 x 64 counts of 16 bits, row by row.
inline constexpr std::size_t kSide = 64;
inline constexpr std::size_t kPixels = kSide * kSide;
using Counts = std::vector<std::uint16_t>;
inline constexpr std::streamsize kFileBytes = kPixels * sizeof(std::uint16_t);

struct Image {
  std::string name;
  std::vector<float> pixels;  // NaN marks a pixel that does not count
};
using Mask = std::vector<std::uint8_t>;  // 0 marks a pixel that does not count

struct Profile {
  std::string name;
  std::vector<double> means;  // of each ring, from the centre outwards
};

inline double radius_of(std::size_t pixel) {
  constexpr double kCentre = (kSide - 1) / 2.0;
  const std::size_t row = pixel / kSide;
  return std::hypot(static_cast<double>(pixel % kSide) - kCentre, static_cast<double>(row) - kCentre);
}

// Each ring is 8 pixels wide.
inline std::size_t ring_of(std::size_t pixel) { return static_cast<std::size_t>(radius_of(pixel) / 8); }

inline Image load(const std::string& path) {
  Counts counts(kPixels);
  if (!std::ifstream(path, std::ios::binary).read(reinterpret_cast<char*>(counts.data()), kFileBytes))
    throw std::runtime_error("the image is cut short");
  return {std::filesystem::path(path).stem(), {counts.begin(), counts.end()}};
}

// Subtracts the counts that the detector has without a beam, and takes out the pixels that are known to be bad.
inline Image correct(Image frame, const Image& dark, const Image& mask) {
  for (std::size_t i = 0; i < kPixels; ++i)
    frame.pixels[i] = mask.pixels[i] > 0 ? frame.pixels[i] - dark.pixels[i] : std::numeric_limits<float>::quiet_NaN();
  return frame;
}

inline Profile radial_profile(const Image& frame, const Mask& mask) {
  std::vector<double> means(ring_of(0) + 1);
  std::vector<double> sizes(means.size());
  for (std::size_t i = 0; i < kPixels; ++i) {
    if (mask[i] == 0 || std::isnan(frame.pixels[i])) continue;
    means[ring_of(i)] += frame.pixels[i];
    ++sizes[ring_of(i)];
  }
  for (std::size_t ring = 0; ring < means.size(); ++ring) means[ring] /= sizes[ring];
  return {frame.name, means};
}

// A cosmic ray makes one pixel of one frame much brighter than its ring.
inline Mask mask_outliers(const Image& frame) {
  Mask mask(kPixels, 1);
  const Profile rough = radial_profile(frame, mask);
  for (std::size_t i = 0; i < kPixels; ++i) {
    if (frame.pixels[i] > rough.means[ring_of(i)] + 1000) mask[i] = 0;
  }
  return mask;
}

// Stands in for the detector: writes two masks, three dark frames and nine frames, in which a ring grows.
inline void record(const std::filesystem::path& folder) {
  std::filesystem::create_directories(folder);
  std::minstd_rand random;  // without a seed, so each run makes the same images
  int number = 100;
  const auto write = [&](const std::string& kind, const auto& count_of) {
    Counts counts(kPixels);
    for (std::size_t i = 0; i < kPixels; ++i) counts[i] = static_cast<std::uint16_t>(count_of(i));
    const std::filesystem::path path = folder / (std::to_string(number++) + "-" + kind + ".raw");
    std::ofstream file(path, std::ios::binary);
    if (!file.write(reinterpret_cast<const char*>(counts.data()), kFileBytes).flush())
      throw std::runtime_error("cannot write " + path.string());
  };
  for (std::size_t series = 0; series < 3; ++series) {
    // The detector warms up, and a second column fails before the last series.
    const auto is_dead = [&](std::size_t i) { return i % kSide == 40 || (series == 2 && i % kSide == 20); };
    const auto dark = [&](std::size_t /*pixel*/) { return static_cast<double>(100 + (50 * series) + (random() % 10)); };
    if (series != 1) write("mask", [&](std::size_t i) { return is_dead(i) ? 0 : 1; });
    write("dark", dark);
    for (std::size_t shot = 0; shot < 3; ++shot) {
      const auto radius = static_cast<double>(4 + (4 * ((3 * series) + shot)));
      write("frame", [&](std::size_t i) {
        const double signal = 20 + (400 * std::exp(-std::pow((radius_of(i) - radius) / 3, 2)));
        const double ray = random() % 500 == 0 ? 30'000 : 0;
        return is_dead(i) ? 0 : dark(i) + signal + ray;
      });
    }
  }
}

}  // namespace detector
