// Turns the record of a crashed worker into a stack trace with names and lines, for the error of its task.
#pragma once

#include <string>

#include "worker/crash/crash_record.hpp"

namespace penstock::worker {

// Returns lines such as these, without a newline at the end:
//
//   Crash in measure: null pointer
//     at Calibration::gain (images.cpp:20)
//     at measure (images.cpp:55)
//
// `program` is a path of the worker's program that is still valid if its file was replaced. It can take seconds to read
// large debug information.
std::string crash_text(const CrashRecord& record, const std::string& program);

}  // namespace penstock::worker
