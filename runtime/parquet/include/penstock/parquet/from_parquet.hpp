// from_parquet<T>(path): emits each row of Parquet files as a struct.
//
//   file  -[id:1]-[null]-[id:2]-|
//   out   -{1}-----------{2}----|      the second row fails
//
// The source reads only the columns that T has, also in nested structs. Names match as in JSON, so "Unit Price" is unit_price.
// A member without a column takes its value from a folder in the path, such as day=2026-03-04. Otherwise it must be a
// std::optional, and stays empty. Values decide whether a column fits: 4.0 and "4" fill an integer, and null fills any optional.
//
// Parameters:
// - path: a file, a folder with its sub-folders, or a pattern such as "in/**/*.parquet". It cannot be a pipe.
// - columns: other names for members of T, such as {{"tpep_pickup_datetime", &Ride::time}}. See column.hpp.
// - options: see FromParquetOptions.
//
// Errors: throws Error for invalid options. If a file is damaged, lacks a column or has one of a wrong type, the source stops
// and raises the error, whatever its policy. A row fails alone with a RecordError (record_error.hpp) if a value is null, too large
// or too precise for its member. Its line() is the number of the row, and its dead letter has the row as a std::string.
//
// Thread safety: from_parquet() may be called from any thread. The source reads on its loop. If scatter() follows, workers read
// the files that they can see.
//
// Example:
//
//   const auto rides = penstock::from_parquet<Ride>("rides/**/*.parquet");
#pragma once

#include <chrono>
#include <initializer_list>
#include <string>

#include "penstock/file_name_member.hpp"
#include "penstock/formats/column.hpp"
#include "penstock/formats/record_error.hpp"
#include "penstock/shard.hpp"

namespace penstock {

// Options of from_parquet().
struct FromParquetOptions {
  // Rounds integers and decimals that a float or double cannot hold exactly, and rounds down for dates and durations.
  // Time points and doubles are always rounded, as in CSV. Default: false.
  bool allow_rounding = false;
  // The time between two searches for new files on file systems that do not report changes. Default: 100 ms.
  Interval poll_interval = std::chrono::milliseconds{100};
  // The loop that the source runs on. Default: the loop of the graph.
  LoopRef loop = {};
  // Waits for new files after the existing ones. Default: false.
  bool watch = false;
  // With watch, a file is read when it has not changed for this time. Default: 1 s.
  Interval settle_time = std::chrono::seconds{1};
  // Reads only this share of the files. Default: all, or the shard of persist().
  Shard shard = {};
  // Gives all files below one folder to the same shard. Default: false.
  bool shard_by_folder = false;
  // The member that gets the path of the file, such as &Ride::file. Default: none.
  FileNameMember file_name = {};
  // The order of the parts of a date in a string. These four options are described in times.hpp. Default:
  // DateOrder::kDetect.
  DateOrder date_order = DateOrder::kDetect;
  // The spelling of times in strings, in the notation of strptime(). Default: the usual spellings.
  std::string time_format = {};
  // The zone of timestamps, dates and strings that have none. Default: UTC.
  std::string time_zone = {};
  // The unit of times that are plain numbers. Default: none.
  Interval time_unit = {};
};

namespace detail {
// Throws Error for invalid options.
FileSetup parquet_setup(const std::string& path, ShapeOf shape, const FromParquetOptions& options,
                        const CsvMembers& columns);
}  // namespace detail

// Returns a source that emits the rows of Parquet files, with other names for some members.
template <class T, class Named = Key<T>>
  requires std::is_base_of_v<Key<T>, Named>
Source<T> from_parquet(const std::string& path, std::initializer_list<Named> columns,
                       const FromParquetOptions& options = {}) {
  static_assert(detail::shape_kind<T>() == detail::Shape::Kind::kStruct,
                "a row of a Parquet file must be a struct without a constructor, base class, C array or bit-field");
  return detail::make_file_source<T>(detail::parquet_setup(path, &detail::shape_of<T, detail::ShapeUse::kRead>, options,
                                                           detail::csv_members_of(columns)));
}

// Returns a source that emits the rows of Parquet files.
template <class T>
Source<T> from_parquet(const std::string& path, const FromParquetOptions& options = {}) {
  return from_parquet<T>(path, std::initializer_list<Key<T>>(), options);
}

}  // namespace penstock
