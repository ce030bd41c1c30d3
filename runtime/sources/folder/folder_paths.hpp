// Converts between the paths of files and their names relative to a folder, such as "../2026/a.csv". In these functions,
// the path of a folder is absolute, and ends with a slash.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>

#include "runtime/files/file_identity.hpp"

namespace penstock::detail {

inline constexpr std::string_view kFolderAbove = "../";

inline void go_to_folder_above(std::string& folder) {
  if (folder.size() > 1) folder.resize(folder.rfind('/', folder.size() - 2) + 1);
}

inline std::string path_from_folder(std::string folder, std::string_view name) {
  for (; name.starts_with(kFolderAbove); name.remove_prefix(kFolderAbove.size())) go_to_folder_above(folder);
  return folder.append(name);
}

inline std::string name_from_folder(std::string folder, const std::string& path) {
  std::string name;
  for (; !path.starts_with(folder) && folder.size() > 1; go_to_folder_above(folder)) name += kFolderAbove;
  return path.starts_with(folder) ? name + path.substr(folder.size()) : path;
}

inline std::string real_folder(const std::filesystem::path& path) { return (real_path(path) / "").string(); }

}  // namespace penstock::detail
