// Formats the progress of a job as text, and estimates its rate and its remaining time from recent figures.
#include "runtime/monitor/progress/progress_text.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdio>
#include <utility>

namespace penstock::detail {
namespace {

// The rate is the average over about this many seconds.
constexpr double kSecondsOfRate = 30;
// The limits of the bar's width, in characters. A bar that would be narrower is left out.
constexpr std::size_t kWidestBar = 30;
constexpr std::size_t kNarrowestBar = 10;

std::string with_decimals(double number, int decimals) {
  std::array<char, 48> text{};
  std::snprintf(text.data(), text.size(), "%.*f", decimals, number);
  return text.data();
}

std::string progress_bytes(double bytes) {
  constexpr std::array kNames{" B", " kB", " MB", " GB", " TB", " PB"};
  std::size_t name = 0;
  for (; bytes >= 999.5 && name + 1 < kNames.size(); ++name) bytes /= 1000;
  return with_decimals(bytes, name == 0 ? 0 : 1) + kNames[name];
}

std::string progress_rate(double elements) { return with_decimals(elements, elements < 10 ? 2 : 0) + " per second"; }

// Scales the finished share of the input to `whole`, such as 100 percent or the width of the bar.
std::size_t done_of(const SourceProgress::Figures& input, std::size_t whole) {
  return static_cast<std::size_t>(static_cast<long double>(input.done) * whole / input.total);
}

}  // namespace

// The limits end in .5 so that rounding never gives "60 s".
std::string progress_time(double seconds, int decimals) {
  if (seconds < 59.5) return with_decimals(seconds, decimals) + " s";
  const bool has_hours = seconds >= 3599.5;
  const double parts = std::round(has_hours ? seconds / 60 : seconds);
  return with_decimals(std::floor(parts / 60), 0) + (has_hours ? " h " : " min ") +
         with_decimals(std::fmod(parts, 60), 0) + (has_hours ? " min" : " s");
}

std::string ProgressText::line(const JobFigures& figures, double seconds) {
  const SourceProgress::Figures input = figures.input.value_or(SourceProgress::Figures{.unit = unit_});
  const Sample now{seconds, static_cast<double>(figures.counts.read), static_cast<double>(input.done - input.at_start)};
  // Samples in bytes and in elements cannot be compared, so a change of the unit drops them.
  if (std::exchange(unit_, input.unit) != input.unit) samples_ = {Sample()};
  // A sample is added only after progress, and two always stay. So the rate of slow elements covers a longer time.
  if (now.done != samples_.back().done || now.read != samples_.back().read) samples_.push_back(now);
  while (samples_.size() > 2 && seconds - samples_[1].seconds >= kSecondsOfRate) samples_.pop_front();
  const Sample& first = samples_.front();
  const std::string failed = figures.counts.failed == 0 ? "" : ", " + std::to_string(figures.counts.failed) + " failed";
  if (!figures.input) {
    return std::to_string(figures.counts.read) + " read, " +
           progress_rate((now.read - first.read) / (seconds - first.seconds)) + failed;
  }
  const bool is_in_bytes = input.unit == ProgressUnit::kBytes;
  const auto amount = [&](std::uint64_t n) {
    return is_in_bytes ? progress_bytes(static_cast<double>(n)) : std::to_string(n);
  };
  std::string text = std::to_string(done_of(input, 100)) + " %, " + amount(input.done) + " of " + amount(input.total);
  if (const double rate = (now.done - first.done) / (seconds - first.seconds); rate > 0 && input.done < input.total) {
    text += ", " + (is_in_bytes ? progress_bytes(rate) + "/s" : progress_rate(rate)) + ", " +
            progress_time(std::ceil(static_cast<double>(input.total - input.done) / rate), 0) + " left";
  }
  return text + failed;
}

std::string with_progress_bar(const std::string& line, const JobFigures& figures, std::size_t columns) {
  const std::size_t width = std::min(kWidestBar, columns / 5);
  if (!figures.input || width < kNarrowestBar || width + line.size() + 3 >= columns) return line.substr(0, columns - 1);
  const std::size_t full = done_of(*figures.input, width);
  return "[" + std::string(full, '#') + std::string(width - full, '-') + "] " + line;
}

std::string job_summary(const JobCounts& counts, double seconds) {
  return std::to_string(counts.read) + " read, " + std::to_string(counts.written) + " written, " +
         std::to_string(counts.failed) + " failed, " + std::to_string(counts.late) + " late in " +
         progress_time(seconds, 1);
}

}  // namespace penstock::detail
