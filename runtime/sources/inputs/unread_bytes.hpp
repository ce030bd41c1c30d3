// The reports of a source show its *lag*, which is the input that it has not read yet, and its progress. These
// functions measure both in bytes, for a source that reads one file or one log. whole_file_input.cpp and tail_input.cpp
// call them.
#pragma once

#include <functional>
#include <vector>

#include "penstock/detail/graph/graph_report.hpp"
#include "runtime/sources/inputs/file_input.hpp"
#include "runtime/sources/inputs/saved_files.hpp"

namespace penstock::detail {

// Returns a function for CoroutineNode::set_lag(). It compares the present positions with the sizes that the files have
// at each report, so the lag also grows while the stream stands still. It keeps no file open.
std::function<void(NodeReport&)> unread_bytes_of(const std::vector<OpenFile>& files);

// Returns the bytes that were parsed, and the size of all files. `earlier` is the size of the finished files that came
// before `files`.
FileInput::Bytes progress_of(const std::vector<OpenFile>& files, std::uint64_t earlier);

}  // namespace penstock::detail
