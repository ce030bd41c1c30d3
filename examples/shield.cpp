// A Monte Carlo sweep: which share of particles passes a shield, for 12 thicknesses? Each thickness stops when its estimate is
// exact enough, and leaves the workers to the others. The results go to shield.csv. After a crash, the program continues.
//
//   example_shield [RELATIVE_ERROR]      default: 0.01
#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <iostream>
#include <penstock/formats.hpp>
#include <penstock/penstock.hpp>
#include <penstock/persist.hpp>
#include <random>
#include <ranges>
#include <span>
#include <string>

using namespace std::chrono_literals;

constexpr long kParticlesOfTask = 2000;

struct Estimate {
  double thickness = 0;
  long particles = 0;
  long passed = 0;
};

// Returns the number of particles that pass.
long simulate(unsigned seed, double thickness, std::span<const float> cross_sections) {
  std::mt19937_64 random(seed);
  std::uniform_real_distribution<double> uniform;
  long passed = 0;
  for (long i = 0; i < kParticlesOfTask; ++i) {
    double depth = 0;
    for (double direction = 1; depth >= 0 && depth < thickness; direction = 2 * uniform(random) - 1)
      depth -= direction * std::log(1 - uniform(random)) / cross_sections[random() % cross_sections.size()];
    passed += depth >= thickness ? 1 : 0;
  }
  return passed;
}

Estimate add(const Estimate& sum, long passed) {
  return {sum.thickness, sum.particles + kParticlesOfTask, sum.passed + passed};
}

bool has_converged(const Estimate& sum, double relative_error) {
  const auto passed = static_cast<double>(sum.passed);
  return passed > 0 && std::sqrt(1 / passed - 1 / static_cast<double>(sum.particles)) < relative_error;
}

int main(int argc, char** argv) try {
  penstock::init();
  const double error = argc > 1 ? std::atof(argv[1]) : 0.01;
  if (argc > 2 || !(error > 0)) throw penstock::Error("usage: example_shield [RELATIVE_ERROR]");
  const auto client = penstock::Client::local();
  auto material = penstock::Array<float>::make(1 << 20);  // stands for measured data
  std::mt19937 random;
  std::ranges::generate(material.writable(), [&] { return std::uniform_real_distribution(0.5F, 1.5F)(random); });
  const auto table = client.broadcast(material);

  const auto seeds = penstock::from_iterable(std::views::iota(0U), {.loop = penstock::LoopThread()}).named("seeds");
  const auto results = penstock::Stream<Estimate>().named("results");
  for (int point = 0; point < 12; ++point) {
    const double thickness = std::pow(1.35, point);
    const std::string name = std::to_string(point);
    const auto passed = seeds.scatter().map(simulate, thickness, table).gather();
    const auto estimates = passed.accumulate(add, Estimate{thickness}).named("estimate " + name);
    estimates.take_until(has_converged, error).named("end " + name).filter(has_converged, error).connect(results);
  }
  results.pipe(penstock::to_csv("shield.csv")).named("out");
  seeds.persist("shield.db", {.every = 1s});
  return penstock::run({.progress = true}, seeds);
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 2;
}
