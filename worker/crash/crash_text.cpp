// Turns the addresses that a crashed worker has recorded into a readable stack trace, for the error of its task.
#include "worker/crash/crash_text.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <vector>

#include "absl/strings/str_cat.h"
#include "penstock/detail/tasks/module.hpp"
#include "penstock/detail/utf8.hpp"
#include "proto/profile/stack_names.hpp"
#include "proto/profile/symbols.hpp"

namespace penstock::worker {
namespace {

using proto_profile::brief_name;
using proto_profile::SourceLine;
using proto_profile::Symbols;

// The limit leaves room within the 2,000 bytes of an error that the dashboard shows.
constexpr std::size_t kLongestStack = 1600;
// The name of a function is cut to this many bytes.
constexpr std::size_t kLongestFunction = 120;
// After this time, the remaining frames get only their addresses.
constexpr std::chrono::seconds kLookupTime{5};

struct StackLine {
  std::string function;
  std::string location;
  std::uint32_t calls = 1;
};

std::string_view cause_text(CrashRecord::Cause cause) {
  if (cause == CrashRecord::Cause::kNullPointer) return ": null pointer";
  return cause == CrashRecord::Cause::kStackOverflow ? ": stack overflow" : "";
}

// The code between the worker and the user's function says nothing about the crash.
bool is_task_machinery(const StackLine& line) {
  return line.function.starts_with("penstock::detail::") ||
         line.location.find("include/penstock/detail/") != std::string::npos ||
         line.location.find("include/penstock/task.hpp") != std::string::npos;
}

// Looks up the names of one record's frames, within a time limit, and leaves out the frames of Penstock's task
// machinery. It opens each module once.
class StackReader {
 public:
  StackReader(const CrashRecord& record, const std::string& program) : record_(record), program_(program) {}

  std::vector<StackLine> read() {
    const auto deadline = std::chrono::steady_clock::now() + kLookupTime;
    std::vector<StackLine> stack;
    for (std::size_t i = 0; i < std::min<std::size_t>(record_.frame_count, CrashRecord::kMaxFrames); ++i) {
      for (StackLine& line : lines_of(record_.frames[i], std::chrono::steady_clock::now() < deadline)) {
        // This function calls the stages of a task, so all further frames belong to the worker.
        if (line.function == "penstock::detail::BoundPlan::run") return stack;
        // The frames that raise the signal are dropped.
        if (line.function == "abort" || line.function == "__GI_abort") stack.clear();
        // A throw that leads to abort() is an exception that nothing could catch.
        const bool throws = line.function == "__cxa_throw" || line.function == "_Unwind_Resume";
        if (throws && !stack.empty() && stack.front().function.ends_with("abort"))
          stack = {{"std::terminate", "libstdc++"}};  // instead of the search for a handler, which has no symbols
        if (stack.empty() || !is_task_machinery(line)) stack.push_back(std::move(line));
      }
    }
    return stack;
  }

  // Returns whether read() has found a line number for any frame.
  bool has_lines() const { return has_lines_; }

 private:
  // Returns the lines of one frame, which are several if functions were inlined. Without symbols, it returns one line
  // with the module and the offset.
  std::vector<StackLine> lines_of(const CrashRecord::Frame& frame, bool has_time) {
    if (frame.module >= CrashRecord::kMaxModules)
      return {{"?", absl::StrCat("0x", absl::Hex(frame.address)), frame.calls}};
    const std::string path(record_.modules[frame.module].path.view());
    const std::string offset = absl::StrCat(path.substr(path.rfind('/') + 1), "+0x", absl::Hex(frame.address));
    Symbols* const symbols = has_time ? symbols_of(frame.module) : nullptr;
    std::vector<StackLine> lines;
    for (const SourceLine& source :
         symbols != nullptr ? symbols->lines_at(frame.address) : std::vector<SourceLine>(1)) {
      const bool is_mangled = source.function.starts_with("_Z");
      const std::string name = brief_name(is_mangled ? detail::demangle(source.function.c_str()) : source.function);
      has_lines_ = has_lines_ || source.line > 0;
      lines.push_back({name.empty() ? "?" : name.substr(0, kLongestFunction),
                       source.line > 0 ? absl::StrCat(source.file, ":", source.line) : offset});
    }
    lines.back().calls = frame.calls;
    return lines;
  }

  // Returns the symbols of a module, or null. If the module's file was replaced, `program_` may still have the right
  // build-id.
  Symbols* symbols_of(std::uint32_t number) {
    const auto [entry, is_new] = symbols_.try_emplace(number);
    const CrashRecord::Module& module = record_.modules[number];
    if (is_new) entry->second = Symbols::open(std::string(module.path.view()), module.build_id.view());
    if (is_new && !entry->second && !module.build_id.view().empty())
      entry->second = Symbols::open(program_, module.build_id.view());
    return entry->second.get();
  }

  const CrashRecord& record_;
  const std::string& program_;
  std::map<std::uint32_t, std::unique_ptr<Symbols>> symbols_;
  bool has_lines_ = false;
};

}  // namespace

std::string crash_text(const CrashRecord& record, const std::string& program) {
  const std::string_view function = record.function.view();
  std::string text =
      function.empty() ? "Crash outside of a task's function" : "Crash in " + detail::printable(function);
  text += cause_text(record.cause);
  StackReader reader(record, program);
  for (const StackLine& line : reader.read()) {
    const std::string next = "\n  at " + detail::printable(line.function + " (" + line.location + ")") +
                             (line.calls > 1 ? absl::StrCat(", at least ", line.calls, " times") : "");
    if (text.size() + next.size() > kLongestStack) return text + "\n  ...";
    text += next;
  }
  if (!Symbols::are_available())
    return text + "\n  Install libdw (Debian: libdw1) on the worker's machine to see names and lines";
  return reader.has_lines() ? text : text + "\n  Compile with -g to see files and lines";
}

}  // namespace penstock::worker
