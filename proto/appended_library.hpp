// A client can upload its program to machines that do not have it, the *hosts*. The program may need shared libraries
// that were built with it, so the client appends them to the same file. This header defines that format.
// client/own_program.cpp writes it, and worker/supervisor/uploaded_libraries.cpp reads it.
//
//   program | library 1 | label 1 | library 2 | label 2
//
// The kernel ignores bytes at the end of a program. So a host that knows nothing of labels can still run the file, with
// the libraries that are installed there, and the scheduler need not know the format. The SHA-256 of the file changes
// with each library.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace penstock::proto_upload {

// Each library takes a file descriptor in the client and in each host.
inline constexpr std::size_t kMaxLibraries = 200;

// The label that follows each library, so that a host can read the file from its end. It has the byte order of the
// program.
struct LibraryLabel {
  static constexpr std::array<char, 24> kMark{"\177penstock own library 1"};

  std::uint64_t size = 0;          // the size of the library
  std::array<char, 256> name{};    // its file name, filled up with zeros
  std::array<char, 256> folder{};  // its folder on the client's machine
  std::array<char, 24> mark{};
};

inline std::string label_of(std::string_view name, std::uint64_t size, std::string_view folder = "") {
  LibraryLabel label{.size = size, .mark = LibraryLabel::kMark};
  name.copy(label.name.data(), label.name.size());
  folder.copy(label.folder.data(), label.folder.size());
  return {reinterpret_cast<const char*>(&label), sizeof label};
}

inline std::string text_in(const std::array<char, 256>& field) {
  return {field.begin(), std::ranges::find(field, '\0')};
}

}  // namespace penstock::proto_upload
