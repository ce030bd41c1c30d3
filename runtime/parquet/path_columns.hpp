// The columns of a Hive-style dataset that are in the names of its folders, as in "day=2026-03-04/country=DE/0.parquet".
#pragma once

#include <functional>
#include <string>

#include "penstock/detail/formats/shape.hpp"

namespace penstock::detail {

// Returns a function that sets the member of a record, or null if no folder has its name. Throws Misfit.
std::function<void(char* record)> path_column(const std::string& path, const MemberShape& member);

}  // namespace penstock::detail
