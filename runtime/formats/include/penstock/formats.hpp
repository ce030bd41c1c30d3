// Records in CSV and JSON: reads and writes plain structs, without macros.
//
// Include this header, and link penstock::formats (the CMake component `formats`). It has formats/from_csv.hpp,
// formats/to_csv.hpp, formats/from_jsonl.hpp, formats/to_jsonl.hpp, formats/json.hpp and formats/dead_letter_file.hpp.
//
// A record is a struct with up to 32 public members, no base class, no constructor, and no C array, bit-field or union.
// Its members can have these types:
//
// - bool, char, integers, float, double, Decimal<N> (decimal.hpp) and std::string. Durations are numbers.
// - Enums are written as numbers, and read as numbers or by name: kPartlyPaid is also "partly paid" or "PARTLY_PAID". Only
//   the values from -1 to 126 have names.
// - Time points of std::chrono::system_clock, such as sys_seconds and sys_days, and year_month_day: see formats/times.hpp.
// - std::optional of these.
// - In JSON also: containers, std::array, maps whose keys are strings or integers, pairs, tuples, nested structs and
//   nlohmann::json.
//
// Example:
//
//   const auto trips = penstock::from_csv<Trip>("trips.csv");
//   trips.on_error(penstock::dead_letter_file("bad.jsonl"));
//   trips.pipe(penstock::to_jsonl("trips.jsonl"));
//   return penstock::run(trips);
#pragma once

#include "penstock/decimal.hpp"
#include "penstock/formats/dead_letter_file.hpp"
#include "penstock/formats/from_csv.hpp"
#include "penstock/formats/from_jsonl.hpp"
#include "penstock/formats/json.hpp"
#include "penstock/formats/to_csv.hpp"
#include "penstock/formats/to_jsonl.hpp"
#include "penstock/run.hpp"
