// Makes the JSON with the recent elements and the most frequent keys of a node, for the dashboard and `penstock peek`.
// The samples come from a client, so this file checks and limits them.
#include "scheduler/dashboard/elements_json.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>

#include "scheduler/monitor/text.hpp"

namespace penstock::scheduler {
namespace {

using nlohmann::json;

// These limits only guard against invalid reports. A client of this version stays below them.
constexpr std::size_t kMostShownEntries = 20;
constexpr std::size_t kLongestShownText = 2000;

std::string shown_text(const json& entry, const char* name) {
  return shortened(entry.at(name).get<std::string>(), kLongestShownText);
}

// Parses the text of an element or key. Returns null if it is invalid, as after it was cut.
json shown_value(const json& entry) {
  const json value = json::parse(shown_text(entry, "json"), nullptr, false);
  return value.is_discarded() ? json() : value;
}

void add_samples(const json& samples, json& out) {
  for (const json& sample : samples) {
    if (out.size() == kMostShownEntries) break;
    out.push_back({{"unix_ms", sample.at("unix_ms").get<std::int64_t>()},
                   {"json", shown_text(sample, "json")},
                   {"element", shown_value(sample)},
                   {"origin", shown_text(sample, "origin")},
                   {"error", shown_text(sample, "error")}});
  }
  std::stable_sort(out.begin(), out.end(), [](const json& a, const json& b) { return a["unix_ms"] > b["unix_ms"]; });
}

void set_keys(const json& sent, json& out) {
  const auto keyed = sent.at("keyed").get<std::uint64_t>();
  out["keyed"] = keyed;
  out["is_exact"] = sent.at("is_exact").get<bool>();
  for (const json& key : sent.at("keys")) {
    if (out["keys"].size() == kMostShownEntries) break;
    const auto count = key.at("count").get<std::uint64_t>();
    const double share = static_cast<double>(count) / static_cast<double>(std::max<std::uint64_t>({keyed, count, 1}));
    out["keys"].push_back(
        {{"json", shown_text(key, "json")}, {"key", shown_value(key)}, {"count", count}, {"share", share}});
  }
}

// The gather() after a function on workers. It is adjacent if no other function is between them.
struct NextGather {
  const StreamNode* node = nullptr;
  bool is_adjacent = false;
};

// Finds the gather() after a function on workers, because its results and failures reach the program only there.
NextGather gather_after(const StreamSnapshot& stream, const StreamNode& function) {
  const StreamNode* node = &function;
  for (std::size_t hops = 0; node->on_workers && hops < stream.nodes.size(); ++hops) {
    const auto edge = std::ranges::find(stream.edges, node->id, &EdgeReport::from);
    if (edge == stream.edges.end()) break;
    const auto next = std::ranges::find(stream.nodes, edge->to, &StreamNode::id);
    if (next == stream.nodes.end()) break;
    node = &*next;
    if (node->kind == "gather") return {node, hops == 0};
  }
  return {};
}

}  // namespace

std::vector<NodeError> gathered_errors(const StreamSnapshot& stream, const StreamNode& function) {
  const StreamNode* const gather = gather_after(stream, function).node;
  if (gather == nullptr || function.figures.failed == 0) return {};
  std::vector<NodeError> errors = gather->figures.errors;
  std::erase_if(errors, [](const NodeError& error) { return error.origin.empty(); });
  return errors;
}

// Merges the samples of the node, of its inner nodes, and of the gather() after it. The same good elements pass all of
// these nodes, so only the first one with samples counts. The exception is a file of dead letters. It has a chain of
// inner nodes for each node that writes to it, so one node of each chain counts.
json elements_json(const StreamSnapshot& stream, const StreamNode& node) try {
  const NextGather gather = gather_after(stream, node);
  // `set_aside` counts the rows that a sink of dead letters or late elements has written.
  const bool has_dead_letters = node.rows.set_aside != 0;
  std::string kind_with_good;
  json out;
  for (const StreamNode& part : stream.nodes) {
    const bool is_own = part.id == node.id || part.part_of == node.id;
    if (!part.elements || (!is_own && &part != gather.node)) continue;
    const json sent = json::parse(*part.elements);
    for (const char* list : {"good", "failed", "late", "keys"}) out.emplace(list, json::array());
    // The first good samples may come from the gather() only if no other function has changed the elements before it.
    // Further ones count only for dead letters, from nodes of the same kind as the first.
    if (out["good"].empty() ? is_own || gather.is_adjacent : has_dead_letters && part.kind == kind_with_good) {
      add_samples(sent.at("good"), out["good"]);
      kind_with_good = part.kind;
    }
    // The gather() has the failures of all functions before it, so they count only if this node has failed at all.
    if (is_own || node.figures.failed > 0) add_samples(sent.at("failed"), out["failed"]);
    add_samples(sent.at("late"), out["late"]);
    if (out["keys"].empty()) set_keys(sent, out);
  }
  return out;
} catch (const json::exception&) {
  return nullptr;
}

}  // namespace penstock::scheduler
