// Measures k-means with transform_reduce() against a serial loop: 200,000 points, 16 dimensions and 32 centres. It prints
// the ratio of their CPU times, for each way of writing the call. The cluster's time is that of all processes, and includes
// starting and stopping its two workers.
//
//   kmeans_bench [PAIRS [ITERATIONS [FORM]]]      default: 5 pairs of 50 iterations, for all forms
#include <sys/resource.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdio>
#include <ctime>
#include <future>
#include <iostream>
#include <limits>
#include <penstock/penstock.hpp>
#include <random>
#include <ranges>
#include <span>
#include <string>
#include <vector>

namespace {

constexpr std::size_t kPoints = 200'000;
constexpr std::size_t kDimensions = 16;
constexpr std::size_t kCentres = 32;

using Fixed = std::array<double, kDimensions>;
using Centres = std::vector<Fixed>;

struct Sums {
  std::array<Fixed, kCentres> coordinates{};
  std::array<long, kCentres> points{};
};

struct Assigned {
  std::size_t centre = 0;
  Fixed point{};
};

// Both programs run this one copy, so that its place in memory cannot favour one of them.
[[gnu::noinline]] std::size_t nearest(const double* point, const Centres& centres) {
  std::size_t best = 0;
  double least = std::numeric_limits<double>::infinity();
  for (std::size_t c = 0; c < kCentres; ++c) {
    double distance = 0;
    for (std::size_t d = 0; d < kDimensions; ++d) distance += (point[d] - centres[c][d]) * (point[d] - centres[c][d]);
    if (distance < least) {
      least = distance;
      best = c;
    }
  }
  return best;
}

void add_point(Sums& sums, std::size_t centre, const double* point) {
  for (std::size_t d = 0; d < kDimensions; ++d) sums.coordinates[centre][d] += point[d];
  ++sums.points[centre];
}

// `Left` is Sums&& for a combination in place, or Sums for one that copies 4 KiB for each point.
template <class Left>
struct Add {
  Left operator()(Left sums, const Assigned& one) const {
    add_point(sums, one.centre, one.point.data());
    return static_cast<Sums&&>(sums);
  }
  Left operator()(Left sums, const Sums& more) const {
    for (std::size_t c = 0; c < kCentres; ++c) {
      for (std::size_t d = 0; d < kDimensions; ++d) sums.coordinates[c][d] += more.coordinates[c][d];
      sums.points[c] += more.points[c];
    }
    return static_cast<Sums&&>(sums);
  }
};

template <class Point>
Assigned assign(const Point& point, const Centres& centres) {
  Assigned assigned{nearest(point.data(), centres)};
  std::copy_n(point.data(), kDimensions, assigned.point.data());
  return assigned;
}

template <class Point>
Assigned assign_index(std::size_t i, const std::vector<Point>& points, const Centres& centres) {
  return assign(points[i], centres);
}

template <class Point>
std::vector<Point> make_points() {
  std::mt19937_64 random(1);
  std::uniform_real_distribution<double> coordinate;
  std::vector<Point> points(kPoints);
  for (Point& point : points) {
    if constexpr (requires { point.resize(kDimensions); }) point.resize(kDimensions);
    for (double& x : point) x = coordinate(random);
  }
  return points;
}

void move_centres(Centres& centres, const Sums& sums) {
  for (std::size_t c = 0; c < kCentres; ++c) {
    const auto count = static_cast<double>(sums.points[c]);
    for (std::size_t d = 0; d < kDimensions && count > 0; ++d) centres[c][d] = sums.coordinates[c][d] / count;
  }
}

template <class Point>
Sums serial_sums(std::span<const Point> points, const Centres& centres) {
  Sums sums;
  for (const Point& point : points) add_point(sums, nearest(point.data(), centres), point.data());
  return sums;
}

// Computes the sums of an iteration in one of the forms.
template <class Point>
class Parallel {
 public:
  Parallel(std::string form, const std::vector<Point>& points) : form_(std::move(form)), points_(points) {
    if (form_ != "threads") client_ = penstock::Client::local({.workers = 2, .dashboard = false});
    if (form_ == "broadcast") shared_ = client_.broadcast(points);
  }

  Sums sums(const Centres& centres) const {
    const auto indices = std::views::iota(std::size_t{0}, kPoints);
    if (form_ == "range") return client_.transform_reduce(points_, Sums{}, Add<Sums&&>(), assign<Point>, centres);
    if (form_ == "by-value") return client_.transform_reduce(points_, Sums{}, Add<Sums>(), assign<Point>, centres);
    if (form_ == "extra")
      return client_.transform_reduce(indices, Sums{}, Add<Sums&&>(), assign_index<Point>, points_, centres);
    if (form_ == "broadcast")
      return client_.transform_reduce(indices, Sums{}, Add<Sums&&>(), assign_index<Point>, shared_, centres);
    // Two threads without a cluster show how much the cores of this machine slow each other down.
    const std::span all(points_);
    auto second = std::async(std::launch::async, [&] { return serial_sums(all.subspan(kPoints / 2), centres); });
    const Sums first = serial_sums(all.first(kPoints / 2), centres);
    return Add<Sums>()(first, second.get());
  }

 private:
  const std::string form_;
  const std::vector<Point>& points_;
  penstock::Client client_;
  penstock::Broadcast<std::vector<Point>> shared_;
};

// getrusage() would lack the milliseconds since the last tick of the kernel.
double cpu_seconds(clockid_t clock) {
  timespec time{};
  clock_gettime(clock, &time);
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) / 1e9;
}

// Workers count when they have exited.
double all_cpu_seconds() {
  rusage workers{};
  getrusage(RUSAGE_CHILDREN, &workers);
  return cpu_seconds(CLOCK_PROCESS_CPUTIME_ID) +
         static_cast<double>(workers.ru_utime.tv_sec + workers.ru_stime.tv_sec) +
         static_cast<double>(workers.ru_utime.tv_usec + workers.ru_stime.tv_usec) / 1e6;
}

// Runs both programs, and returns the CPU seconds of the serial one. They take turns with their iterations, because the
// speed of a shared machine changes within seconds.
template <class Point>
double run_pair(const std::string& form, const std::vector<Point>& points, int iterations) {
  Centres expected(kCentres);
  for (std::size_t c = 0; c < kCentres; ++c) std::ranges::copy(points[c], expected[c].begin());
  Centres found = expected;
  const Parallel<Point> parallel(form, points);
  double serial_seconds = 0;
  for (int i = 0; i < iterations; ++i) {
    const double begin = cpu_seconds(CLOCK_THREAD_CPUTIME_ID);
    move_centres(expected, serial_sums<Point>(points, expected));
    serial_seconds += cpu_seconds(CLOCK_THREAD_CPUTIME_ID) - begin;
    move_centres(found, parallel.sums(found));
  }
  for (std::size_t c = 0; c < kCentres; ++c) {
    for (std::size_t d = 0; d < kDimensions; ++d) {
      if (std::abs(expected[c][d] - found[c][d]) > 1e-9) throw penstock::Error("the two programs found other centres");
    }
  }
  return serial_seconds;
}

double median(std::vector<double> values) {
  std::ranges::sort(values);
  return (values[(values.size() - 1) / 2] + values[values.size() / 2]) / 2;
}

template <class Point>
void measure(const char* type, const std::string& form, int pairs, int iterations) {
  const auto points = make_points<Point>();
  std::vector<double> serial_seconds;
  std::vector<double> ratios;
  for (int pair = 0; pair < pairs; ++pair) {
    const double begin = all_cpu_seconds();
    const double serial = run_pair(form, points, iterations);
    serial_seconds.push_back(serial);
    ratios.push_back((all_cpu_seconds() - begin - serial) / serial);
  }
  std::printf("%-9s %-11s serial %.2f s, ratio %.2f (%.2f to %.2f)\n", form.c_str(), type, median(serial_seconds),
              median(ratios), std::ranges::min(ratios), std::ranges::max(ratios));
  std::fflush(stdout);
}

}  // namespace

int main(int argc, char** argv) try {
  penstock::init();
  const int pairs = argc > 1 ? std::stoi(argv[1]) : 5;
  const int iterations = argc > 2 ? std::stoi(argv[2]) : 50;
  std::vector<std::string> forms = {"threads", "range", "extra", "broadcast", "by-value"};
  if (argc > 3) std::erase_if(forms, [&](const std::string& form) { return form != argv[3]; });
  if (pairs < 1 || iterations < 1 || forms.empty())
    throw penstock::Error("usage: kmeans_bench [PAIRS [ITERATIONS [threads|range|extra|broadcast|by-value]]]");
  for (const std::string& form : forms) {
    measure<Fixed>("std::array", form, pairs, iterations);
    measure<std::vector<double>>("std::vector", form, pairs, iterations);
  }
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
