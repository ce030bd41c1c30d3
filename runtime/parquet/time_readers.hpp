// The readers with which from_parquet() fills members from columns of dates, timestamps and durations. A column and its
// member often count in different units, such as microseconds and std::chrono::seconds. So each reader converts its
// value to nanoseconds in a 128-bit WideInteger, and TickReader stores these in the member. A *tick* is the unit of the
// member. cell_reader() of column_reader.hpp chooses among these readers.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <string>

#include "absl/time/time.h"
#include "runtime/formats/cells.hpp"
#include "runtime/formats/numbers.hpp"
#include "runtime/formats/plain_values.hpp"
#include "runtime/formats/times.hpp"
#include "runtime/parquet/column_reader.hpp"
#include "runtime/parquet/row_layout.hpp"

namespace penstock::detail {

// Returns the tick of a member in nanoseconds. It is 0 unless the member is a time or a duration.
inline std::int64_t tick_of_member(const Shape& shape) {
  return shape.kind == Shape::Kind::kDate   ? kNanosOfParquetDay
         : shape.kind == Shape::Kind::kTime ? shape.count
                                            : shape.unit;
}

inline absl::Duration duration_of_nanos(WideInteger nanoseconds) {
  return absl::Seconds(static_cast<std::int64_t>(nanoseconds / std::nano::den)) +
         absl::Nanoseconds(static_cast<std::int64_t>(nanoseconds % std::nano::den));
}

// The base of these readers. It stores a number of nanoseconds in a time point, date, duration or string, and refuses a
// value that does not fit.
class TickReader : public FixedWidthReader {
 public:
  const char* text_format = nullptr;  // is set if the member is a std::string

 protected:
  void store(WideInteger nanoseconds, void* to) const {
    if (text_format != nullptr) {
      *static_cast<std::string*>(to) =
          absl::FormatTime(text_format, absl::UnixEpoch() + duration_of_nanos(nanoseconds), absl::UTCTimeZone());
    } else if (const Refusal why = try_to_store(nanoseconds, to)) {
      refuse_time(nanoseconds, "Z", why);
    }
  }

  [[noreturn]] void refuse_time(WideInteger nanoseconds, const char* zone, Refusal why) const {
    const absl::Duration time = duration_of_nanos(nanoseconds);
    refuse(shape->unit != 0
               ? absl::FormatDuration(time)
               : absl::FormatTime("%Y-%m-%dT%H:%M:%E*S", absl::UnixEpoch() + time, absl::UTCTimeZone()) + zone,
           why);
  }

 private:
  // Returns null if the value was stored, and otherwise the reason why it does not fit.
  Refusal try_to_store(WideInteger nanoseconds, void* to) const {
    namespace chrono = std::chrono;
    const std::int64_t tick = tick_of_member(*shape);
    if (shape->kind == Shape::Kind::kFloat)
      return store_real(static_cast<double>(nanoseconds) / static_cast<double>(tick), *shape, to);
    const auto narrow = static_cast<std::int64_t>(nanoseconds);  // dividing 64 bits is much faster
    WideInteger ticks = narrow == nanoseconds ? narrow / tick : nanoseconds / tick;
    // The value lies between two ticks. A time point is always rounded down, but a date or duration only on request.
    if (ticks * tick != nanoseconds) {
      if (!may_round && shape->kind != Shape::Kind::kTime) return kWouldBeRounded;
      if (nanoseconds < 0) --ticks;
    }
    if (shape->kind != Shape::Kind::kDate) return store_integer(ticks, *shape, to);
    constexpr chrono::sys_days kFirst = chrono::year::min() / 1 / 1;
    constexpr chrono::sys_days kLast = chrono::year::max() / 12 / 31;
    if (ticks < kFirst.time_since_epoch().count() || ticks > kLast.time_since_epoch().count()) return kOutOfRange;
    *static_cast<chrono::year_month_day*>(to) = chrono::sys_days(chrono::days(static_cast<std::int64_t>(ticks)));
    return nullptr;
  }
};

// Reads integers of the type T that count a unit, which is given in nanoseconds.
template <class T>
class TimeCellReader final : public TickReader {
 public:
  explicit TimeCellReader(std::int64_t unit) : unit_(unit) {}

 private:
  void read_value(std::int64_t index, void* to) override { store(WideInteger{at<T>(index)} * unit_, to); }
  // This shortcut needs one unit to be a multiple of the other. `is_finer` means that the member has the finer unit, or
  // the same.
  std::size_t read_values(std::int64_t index, RecordSpan members) override {
    // Only a time point with 64 bits takes the shortcut. Its `count` is its tick in nanoseconds.
    if (!is_plain_time(*shape)) return 0;
    const bool is_finer = unit_ % shape->count == 0;
    if (!is_finer && shape->count % unit_ != 0) return 0;
    const std::int64_t ratio = is_finer ? unit_ / shape->count : shape->count / unit_;
    return convert_each<T, std::int64_t>(index, members, [=](std::int64_t value, std::int64_t& ticks) {
      if (is_finer) return !__builtin_mul_overflow(value, ratio, &ticks);
      ticks = value / ratio - (value % ratio < 0 ? 1 : 0);
      return true;
    });
  }

  const std::int64_t unit_;
};

// Reads dates and timestamps that have no zone as local times in the option time_zone.
template <class T>
class LocalTimeCellReader final : public TickReader {
 public:
  explicit LocalTimeCellReader(std::int64_t unit) : unit_(unit) {}

 private:
  void read_value(std::int64_t index, void* to) override {
    const WideInteger time = WideInteger{at<T>(index)} * unit_;
    const auto local = static_cast<std::int64_t>(time / std::nano::den - (time % std::nano::den < 0 ? 1 : 0));
    std::int64_t utc = local;
    if (const Refusal why = local_to_utc(utc, spelling->time_zone, unit_ != kNanosOfParquetDay))
      refuse_time(time, "", why);
    store(time + (WideInteger{utc} - local) * std::nano::den, to);
  }

  const std::int64_t unit_;
};

// Reads the INT96 timestamps of Spark and Impala. Arrow truncates them to 64 bits without a check, so the column is
// decoded twice. The milliseconds give the rough time, and the low 64 bits of the nanoseconds give the rest.
// ReadPlan::bind() binds this reader to both arrays, in that order.
class Int96CellReader final : public TickReader {
  void bind_values(const arrow::ArrayData& array) override {
    milliseconds_ = reinterpret_cast<const std::int64_t*>(bytes_);
    TickReader::bind_values(array);
  }
  void read_value(std::int64_t index, void* to) override {
    const WideInteger coarse = WideInteger{milliseconds_[index]} * 1'000'000;
    store(coarse + static_cast<std::int64_t>(at<std::uint64_t>(index) - static_cast<std::uint64_t>(coarse)), to);
  }

  const std::int64_t* milliseconds_ = nullptr;
};

// Reads Parquet's intervals of months, days and milliseconds into durations. It refuses months, which have no fixed
// length.
class IntervalCellReader final : public TickReader {
  void read_value(std::int64_t index, void* to) override {
    const auto [months, days, milliseconds] = at<std::array<std::uint32_t, 3>>(index);
    if (months != 0) refuse("an interval of " + std::to_string(months) + " months", "has no fixed length");
    store(WideInteger{days} * kNanosOfParquetDay + WideInteger{milliseconds} * 1'000'000, to);
  }
};

}  // namespace penstock::detail
