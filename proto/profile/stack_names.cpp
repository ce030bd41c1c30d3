// Turns the addresses in sampled stacks into short names of functions and lines of the user's code, so that a person
// can read the profile. A *frame* is one call on a stack.
#include "proto/profile/stack_names.hpp"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <functional>
#include <memory>
#include <utility>

#include "proto/profile/symbols.hpp"
#include "proto/text.hpp"

namespace penstock::proto_profile {
namespace {

// The limits for the length of one name, for the text of all stacks together, and for reading debug information.
constexpr std::size_t kLongestFrame = 200;
constexpr std::size_t kMostPartBytes = std::size_t{1} << 20;
constexpr std::chrono::seconds kLineLookupTime{10};

// Returns whether a function belongs to Penstock or to a library that it uses, and not to the user's code.
bool is_library_name(std::string_view name) {
  return name.starts_with("penstock::") || name.starts_with("std::") || name.starts_with("asio::") ||
         name.starts_with("absl::") || name.starts_with("_");
}

// Returns the namespace of the library that a header belongs to, or nothing.
std::string library_of_file(const std::string& file) {
  if (file.find("include/penstock/") != std::string::npos) return "penstock::";
  if (file.find("include/c++/") != std::string::npos) return "std::";
  return file.find("include/asio/") != std::string::npos ? "asio::" : "";
}

// Returns the first lambda of the user among the arguments of a template, or nothing. clang calls a lambda $_0.
std::string lambda_in(std::string_view name) {
  std::vector<std::size_t> begins;  // of the current argument at each depth
  for (std::size_t i = 0; i < name.size(); ++i) {
    const char c = name[i];
    if (c == '<' || c == '(') begins.push_back(i + 1);
    if (begins.empty() || (c != ',' && c != '>' && c != ')')) continue;
    std::string argument = brief_name(name.substr(begins.back(), i - begins.back()));
    const bool is_lambda = argument.find("{lambda") != std::string::npos || argument.find("$_") != std::string::npos;
    if (is_lambda && !is_library_name(argument)) return argument;
    begins.back() = i + 1;
    if (c != ',') begins.pop_back();
  }
  return "";
}

// Returns the name that a profile shows for one function. `module` is the program or shared library that contains it.
std::string frame_name(const SourceLine& source, const detail::LoadedModule& module) {
  const bool is_mangled = source.function.starts_with("_Z");
  const std::string whole = is_mangled ? detail::demangle(source.function.c_str()) : source.function;
  std::string name = whole.empty() ? "[" + module.name + "]" : brief_name(whole);
  // The debug information has no scope for an inlined function that is local to its file.
  if (!is_mangled) name.insert(0, library_of_file(source.file));
  if (name == "operator()") name += " in " + source.file.substr(source.file.rfind('/') + 1);
  // Without debug information, only the name of the caller tells of an inlined lambda.
  if (source.line == 0 && is_library_name(name)) {
    if (const std::string lambda = lambda_in(whole); !lambda.empty()) name += " with " + lambda;
  }
  // A semicolon separates the frames of a stack, so a name must not contain one.
  std::ranges::replace(name, ';', ',');
  return std::string(proto_text::beginning(name, kLongestFrame));
}

// Returns the resident memory of this process that belongs to no file. libdw does not tell how much it allocates.
// Mapped files do not count, because the kernel can evict them.
std::int64_t anonymous_bytes() {
  std::int64_t size = 0;
  std::int64_t resident = 0;
  std::int64_t of_files = 0;
  std::ifstream("/proc/self/statm") >> size >> resident >> of_files;
  return (resident - of_files) * sysconf(_SC_PAGESIZE);
}

// Names the stacks of one profile, and looks each frame up only once. After its limit of time or memory, it uses only
// symbol tables, and problem() says so.
class StackNamer {
 public:
  explicit StackNamer(std::int64_t most_bytes) : memory_limit_(anonymous_bytes() + most_bytes) {}

  // Returns the frames and the line, as in Part::Stack.
  std::pair<std::string, std::string> name(const SampledStack& stack) {
    if (stack.frames.empty()) return {kOtherStacks, ""};
    std::string frames;
    std::string line;
    for (auto frame = stack.frames.rbegin(); frame != stack.frames.rend(); ++frame) {
      const auto [entry, is_new] = known_.try_emplace(*frame);
      if (is_new) entry->second = look_up(*frame);
      frames += entry->second.frames;
      if (!entry->second.line.empty()) line = entry->second.line;
    }
    return {frames.substr(1) + (stack.waits ? ";[waiting]" : ""), line};
  }

  const std::string& problem() const { return problem_; }

 private:
  // Names one address. That gives several frames if functions were inlined there. Each frame of the result begins with
  // ';'.
  Part::Stack look_up(const Frame& frame) {
    if (!frame.module) return {";[unknown]"};
    const detail::LoadedModule& module = *frame.module;
    const bool is_of_system = module.path.starts_with("/lib") || module.path.starts_with("/usr/lib");
    Part::Stack named;
    for (const SourceLine& source : sources_of(frame, is_of_system)) {
      std::string name = frame_name(source, module);
      if (is_of_system && !source.function.empty()) name += " [" + module.name + "]";
      named.frames.insert(0, ";" + name);
      if (named.line.empty() && source.line > 0 && !is_library_name(name) && !source.file.starts_with("/usr/include/"))
        named.line = source.file.substr(source.file.rfind('/') + 1) + ":" + std::to_string(source.line);
    }
    return named;
  }

  // Returns the functions at an address. For a library of the system, it reads only the symbol table.
  std::vector<SourceLine> sources_of(const Frame& frame, bool is_of_system) {
    const auto [entry, is_new] = symbols_.try_emplace({frame.module->path, frame.module->build_id});
    if (is_new) entry->second = Symbols::open(frame.module->path, frame.module->build_id);
    if (!entry->second) return {SourceLine{}};
    if (std::chrono::steady_clock::now() >= deadline_)
      problem_ = "its debug information took too long to read, so rare stacks lack inlined functions";
    if (problem_.empty() && anonymous_bytes() > memory_limit_)
      problem_ = "its debug information took too much memory, so rare stacks lack inlined functions";
    if (problem_.empty() && !is_of_system) return entry->second->lines_at(frame.address);
    return {SourceLine{entry->second->function_at(frame.address)}};
  }

  const std::int64_t memory_limit_;
  const std::chrono::steady_clock::time_point deadline_ = std::chrono::steady_clock::now() + kLineLookupTime;
  std::map<std::pair<std::string, std::string>, std::unique_ptr<Symbols>> symbols_;
  std::map<Frame, Part::Stack> known_;
  std::string problem_;
};

}  // namespace

Part with_names(const SampleCounts& counts, std::int64_t most_bytes) {
  // The most frequent stacks are named first, so that the limits affect only rare ones.
  std::multimap<std::uint64_t, const SampledStack*, std::greater<>> by_samples;
  for (const auto& [stack, samples] : counts) by_samples.emplace(samples, &stack);
  StackNamer namer(most_bytes);
  std::map<std::pair<std::string, std::string>, std::uint64_t> merged;
  std::size_t bytes = 0;
  for (const auto& [samples, stack] : by_samples) {
    auto named = namer.name(*stack);
    // Stacks with the same names are added up. Once their text is too large, further ones count as kOtherStacks.
    if (!merged.contains(named) && (bytes += named.first.size()) > kMostPartBytes) named = {kOtherStacks, ""};
    merged[named] += samples;
  }
  Part part{.problem = namer.problem()};
  for (const auto& [named, samples] : merged) part.stacks.push_back({named.first, named.second, samples});
  std::ranges::sort(part.stacks, std::greater<>(), &Part::Stack::samples);
  return part;
}

// Copies the characters that are outside of all brackets. The brackets in the name of an operator do not count. A space
// outside of brackets usually ends the return type, so the text before it is dropped.
std::string brief_name(std::string_view name) {
  constexpr std::string_view kOperator = "operator";
  std::string brief;
  int depth = 0;
  for (std::size_t i = 0; i < name.size(); ++i) {
    const char c = name[i];
    if (name.substr(i).starts_with(kOperator) && (i == 0 || name[i - 1] == ':' || name[i - 1] == ' ')) {
      // Take the word and its symbol as a whole, as in "operator<<", "operator()" or the "operator " of a conversion.
      const std::string_view rest = name.substr(i + kOperator.size());
      const std::size_t symbol = rest.starts_with("()") ? 2 : std::min(rest.find_first_not_of("<>=-"), rest.size());
      const std::size_t size = kOperator.size() + (rest.starts_with(' ') ? 1 : symbol);
      if (depth == 0) brief += name.substr(i, size);
      i += size - 1;
    } else if (c == '<' || c == '(' || c == '[') {
      ++depth;
    } else if (c == '>' || c == ')' || c == ']') {
      depth = std::max(depth - 1, 0);
      if (depth == 0 && c == ']' && name[i - 1] == '[') brief += "[]";
    } else if (depth == 0 && name.substr(i).starts_with(" const")) {
      i += 5;
    } else if (depth == 0 && c == ' ') {
      // A space before "[clone]", "&" or template arguments does not end a return type.
      if (i + 1 < name.size() && name[i + 1] != '[' && name[i + 1] != '&' && name[i + 1] != '<') brief.clear();
    } else if (depth == 0 && c == '@') {
      break;  // the version of a symbol
    } else if (depth == 0 && !(c == ':' && (brief.empty() || brief.ends_with("::")))) {
      // The condition skips the "::" that would be doubled or come first after "(anonymous namespace)" was dropped.
      brief += c;
    }
  }
  return brief;
}

}  // namespace penstock::proto_profile
