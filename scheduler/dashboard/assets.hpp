// The files of the dashboard's pages. embed.cmake puts them into the program.
#pragma once

#include <string_view>

namespace penstock::scheduler {

struct Asset {
  std::string_view name;  // the file name without a folder: "base.css"
  std::string_view etag;  // in quotes; changes with the contents
  std::string_view body;
};

// Returns null for an unknown name. The asset is valid until the program ends. Thread-safe.
const Asset* find_asset(std::string_view name);

}  // namespace penstock::scheduler
