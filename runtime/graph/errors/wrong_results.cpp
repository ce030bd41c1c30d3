// Has the names of the causes of wrong results, and ends a job that has met one.
#include "runtime/graph/errors/wrong_results.hpp"

#include <algorithm>
#include <array>
#include <cstdlib>

#include "absl/strings/str_split.h"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/snapshotter.hpp"
#include "penstock/detail/graph/source_control.hpp"
#include "runtime/graph/topology/topology.hpp"

namespace penstock::detail {
namespace {

struct RiskFacts {
  const char* name;
  const char* effect;  // It follows the word "To", and describes the job with the cause accepted.
};

// The order is that of Risk.
constexpr std::array<RiskFacts, 11> kRisks{{
    {"late", "leave late elements out"},
    {"partial_results", "get a second result that covers only the new input"},
    {"cut_windows", "count each window for one side"},
    {"shifted_pairs", "pair the remaining elements in their order"},
    {"changed_input", "add the changed input to results that keep all of its old records"},
    {"repeated_input", "count these records again"},
    {"lost_input", "continue without that input"},
    {"unfinished_input", "read the line as it is"},
    {"table_log", "read all files that match"},
    {"changed_program", "continue the old results with the new program"},
    {"split_keys", "keep the separate results of each shard"},
}};
static_assert(kRisks.size() == static_cast<std::size_t>(Risk::kSplitKeys) + 1);

}  // namespace

std::uint32_t risks_of_environment() {
  const char* const names = std::getenv("PENSTOCK_ACCEPT");  // NOLINT(concurrency-mt-unsafe): nothing here sets it
  std::uint32_t risks = 0;
  if (names == nullptr) return risks;
  for (const absl::string_view name : absl::StrSplit(names, absl::ByAnyChar(", "), absl::SkipEmpty()))
    risks |= risk_named({name.data(), name.size()});
  return risks;
}

std::uint32_t risk_named(std::string_view name) {
  std::string known;
  for (std::size_t i = 0; i < kRisks.size(); ++i) {
    if (name == kRisks[i].name) return 1U << i;
    (known += i > 0 ? ", " : "") += kRisks[i].name;
  }
  throw Error("accept() and PENSTOCK_ACCEPT know no cause \"" + std::string(name) + "\". The causes are " + known);
}

bool is_accepted(const NodeBase& node, Risk risk) {
  const std::uint32_t bit = 1U << static_cast<unsigned>(risk);
  return (node.graph()->accepted() & bit) != 0 || (risks_of_environment() & bit) != 0;
}

WrongResult wrong_result(Risk risk, const std::string& problem) {
  const auto [name, effect] = kRisks[static_cast<std::size_t>(risk)];
  // Only a late element is known to spoil nothing but its own results.
  return {name,
          problem + ". To " + effect + ", call accept(\"" + name + "\") on the stream, or set PENSTOCK_ACCEPT=" + name +
              " for one run",
          risk != Risk::kLate};
}

namespace {

// A table() that has missed a change stays wrong. Without a source, the caller of emit() gets the error and can repeat the change.
bool is_between_source_and_table(NodeBase& node) {
  if (!node.facts().keeps_rows && !output_of(node, kOnlyStreams).keeps_rows) return false;
  const auto is_source = [](const NodePtr& each) { return each->as_source() != nullptr; };
  return node.as_source() != nullptr || std::ranges::any_of(nodes_before(node, kOnlyStreams), is_source);
}

}  // namespace

void note_unhandled_error(NodeBase& node, const std::exception_ptr& error) {
  // A source that has failed has lost nothing, because it continues at its next start().
  const SourceControl* const source = node.as_source();
  if ((source != nullptr && source->has_failed()) || node.graph()->has_failed()) return;
  const bool spoils_table = is_between_source_and_table(node);
  if (!spoils_table && !is_in_finite_job(node)) return;
  node.graph()->set_failed();
  if (node.snapshotter() != nullptr) node.snapshotter()->element_is_lost(error);
  if (spoils_table) stop_job(node);
}

void stop_job(NodeBase& node) {
  const SourceControl* const own = node.as_source();
  if (own == nullptr || !own->has_failed()) node.graph()->set_failed();
  for (const NodePtr& each : node.graph()->nodes()) {
    if (SourceControl* const source = each->as_source(); source != nullptr && source->is_running())
      source->stop_source();
  }
}

}  // namespace penstock::detail
