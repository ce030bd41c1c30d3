// Brings a graph back to its last snapshot. It finds the stored state of each node, explains the differences between
// the program and the file, loads the nodes, and makes the first snapshot of the new run.
#include "runtime/persist/restore.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "penstock/detail/graph/decoupled.hpp"
#include "penstock/detail/graph/node_meter.hpp"
#include "penstock/error.hpp"
#include "penstock/log.hpp"
#include "runtime/graph/errors/wrong_results.hpp"
#include "runtime/graph/node_files.hpp"
#include "runtime/graph/topology/table_paths.hpp"
#include "runtime/graph/topology/topology.hpp"
#include "runtime/persist/nested_conversion.hpp"
#include "runtime/persist/node_snapshotter.hpp"
#include "runtime/persist/reshard/former_shards.hpp"
#include "runtime/persist/saved_choices.hpp"
#include "runtime/sources/table_refresh.hpp"
#include "runtime/state/afresh.hpp"

namespace penstock::detail {
namespace {

std::vector<std::string> lines_of_signature(std::string_view text) {
  std::vector<std::string> lines;
  for (std::size_t end = 0; (end = text.find('\n')) != std::string_view::npos; text.remove_prefix(end + 1))
    lines.emplace_back(text.substr(0, end));
  return lines;
}

// Returns the lines of the file, with the program's own line for each added setting that the file lacks.
std::vector<std::string> with_added_settings(std::vector<std::string> lines, const NodeState& state) {
  for (std::size_t i = 0; i < state.slots.size() && i <= lines.size(); ++i) {
    const std::string& line = state.slots[i].signature;
    if (state.slots[i].may_be_missing &&
        (i == lines.size() || !lines[i].starts_with(line.substr(0, line.find('=') + 1))))
      lines.insert(lines.begin() + static_cast<std::ptrdiff_t>(i), line);
  }
  return lines;
}

std::string on_one_line(const std::string& signature) {
  std::string text;
  for (const std::string& line : lines_of_signature(signature)) text += (text.empty() ? "" : ", ") + line;
  return text.empty() ? "nothing" : text;
}

// `forget` leaves the other nodes as they are. So a forgotten source repeats its elements to them, and any other
// forgotten node misses the earlier elements. Each error with this advice must say so.
std::string or_forget(const std::string& name, std::uint64_t flags) {
  const std::string option = "{.forget = {\"" + name + "\"}}";
  return (flags & FileNodeHeader::kWasForgotten) == 0
             ? "drop its state with " + option
             : "give the node a new name and use " + option + ", which acts only once for each name";
}

// Returns the remedy for a table() that cannot use its saved rows.
std::string how_to_read_again(const NodePlan& table, const std::set<std::string>& sources) {
  std::string names = '"' + table.name + '"';
  for (const std::string& source : sources) names += ", \"" + source + '"';
  return "To read all changes of this table again, pass {.forget = {" + names +
         "}}. Its sinks then follow. That option acts only once for each name, so rename these nodes if you have used "
         "it before";
}

// A state outside shard 0 is stranded if it is older than the exchange without a key before its node. New shards would
// take only the state of shard 0.
bool is_stranded(const NodeState& state, const FileNodeHeader& stored) {
  return state.reshard_mode == ReshardMode::kOnlyFirst && state.context.shard.index != 0 &&
         (stored.mode() != ReshardMode::kOnlyFirst || (stored.flags & FileNodeHeader::kIsStranded) != 0);
}

}  // namespace

void RestoredNode::resume(const NodePlan& plan) {
  NodeBase& node = *plan.node;
  const auto with_delivery = [&node](EventNanos time, absl::FunctionRef<void(Delivery&)> action) {
    Delivery delivery(Stamp({}, time));
    guarded(node, delivery, [&] { action(delivery); });
    report_when_over(node, std::move(delivery));
  };
  with_delivery(kUntimed, [&](Delivery& delivery) { node.on_restored(delivery); });
  // The snapshot has not saved where a row of a table came from, so such rows are marked as restored.
  const bool fills_table = !entries.empty() && output_of(node, kOnlyStreams).fills_table;
  for (Entry& entry : entries) {
    const RowOrigin origin = fills_table || (node.facts().has_table && entry.inlet == 1) ? kRestoredRow : kPlainRow;
    Upstreams& inlet = *plan.inlets[entry.inlet];
    const auto edge = std::ranges::find(plan.edges, entry.edge, &NodePlan::Edge::label);
    if (entry.element) {
      if (NodeMeter* const meter = node.meter()) meter->taken(1);
      with_delivery(entry.time, [&](Delivery& delivery) {
        const WithTime marked(delivery, entry.time, origin);
        plan.recorded.slots[entry.inlet].type.push(inlet, entry.element.get(), delivery);
      });
    } else if (edge != plan.edges.end() && edge->inlet == entry.inlet) {
      with_delivery(kUntimed,
                    [&](Delivery& delivery) { inlet.pass(Mark::watermark(entry.time), *edge->from, delivery); });
    }
  }
  entries.clear();
}

Restoration::Restoration(std::string subject, SnapshotPlan& graph_plan, const PersistOptions& options,
                         StoredState stored, bool starts_afresh)
    : subject_(std::move(subject)),
      plans_(graph_plan.nodes),
      options_(options),
      stored_(with_former_headers(std::move(stored))),
      starts_afresh_(starts_afresh) {
  check_options();
  // These are the sources that start from the beginning, and the nodes after them.
  std::set<const NodeBase*> reading_again;
  // These nodes get all of their elements again, so their stored elements are not needed.
  std::set<const NodeBase*> wholly_again;
  // For each node, these are the names of the sources before it that continue from a saved position.
  std::map<const NodeBase*, std::set<std::string>> continuing;
  std::set<const StoredNode*> read_again;
  // 1. Choose the stored state of each node, and compare their types and settings.
  for (NodePlan& plan : plans_) {
    const StoredNode*& chosen =
        chosen_.emplace_back(plan.is_stored() && !starts_afresh ? choose_stored(plan) : nullptr);
    const auto is_reading_again = [&](const NodePlan::Edge& edge) { return reading_again.contains(edge.from); };
    if (plan.inlets.empty() ? plan.is_stored() && chosen == nullptr
                            : std::ranges::any_of(plan.edges, is_reading_again)) {
      reading_again.insert(plan.node);
      const bool is_whole =
          std::ranges::all_of(plan.edges, [&](const NodePlan::Edge& edge) { return wholly_again.contains(edge.from); });
      if (is_whole) wholly_again.insert(plan.node);
      // An unnamed node after such a source starts empty too. The program cannot forget it by its name, and its old
      // watermark would make all elements late.
      if (plan.state.spec.needs_no_name && !plan.is_named_by_user && plan.state.spec.files.empty() &&
          !plan.state.spec.mirrors_destination && (is_whole || !plan.state.spec.saves_overtaken))
        read_again.insert(std::exchange(chosen, nullptr));
    }
    std::set<std::string>& sources = continuing[plan.node];
    if (plan.inlets.empty() && chosen != nullptr) sources.insert(chosen->header.name);
    for (const NodePlan::Edge& edge : plan.edges) {
      if (edge.from != plan.node) sources.insert(continuing[edge.from].begin(), continuing[edge.from].end());
    }
    const bool needs_its_rows = plan.node->facts().keeps_rows && !sources.empty();
    if (needs_its_rows && chosen == nullptr && !is_accepted(*plan.node, Risk::kLostInput)) {
      problems_ += "\n" + plan.title() +
                   " has no saved rows, but its source continues, so it would lack the earlier changes. " +
                   how_to_read_again(plan, sources);
    }
    plan.state.context.is_forgotten = starts_afresh || (chosen == nullptr && is_forgotten(plan.name));
    if (chosen == nullptr) continue;
    const std::string difference = compare(plan, *chosen);
    if (difference.empty()) continue;
    // A node whose name persist() has made up simply starts empty. For any other, the user must decide.
    if (!plan.is_named_by_user && plan.state.spec.shared_name.empty()) {
      chosen = nullptr;
    } else if (needs_its_rows) {
      problems_ += "\n" + plan.title() + " " + difference + ". " + how_to_read_again(plan, sources);
    } else {
      problems_ +=
          "\n" + plan.title() + " " + difference + ", or " + or_forget(chosen->header.name, chosen->header.flags);
    }
  }
  // 2. Drop the stored nodes that no node has chosen. That is an error unless the user wants it, or the node may
  // vanish.
  for (const StoredNode& node : stored_.nodes) {
    const FileNodeHeader& header = node.header;
    if (std::ranges::find(chosen_, &node) != chosen_.end()) continue;
    header_.dropped.push_back(header.id);
    if (starts_afresh || is_forgotten(header.name) || read_again.contains(&node)) continue;
    if ((header.flags & FileNodeHeader::kSavesOvertaken) != 0 && !node.position.empty()) {
      problems_ +=
          "\nThe file has elements of '" + header.name + "' (" + node.position +
          "), which this program cannot take, because their type, the order, or the nodes or names around that "
          "gather() have changed. Run the earlier program, and stop it with Ctrl-C. Otherwise " +
          or_forget(header.name, 0);
    }
    if ((header.flags & FileNodeHeader::kMayVanish) != 0) continue;
    problems_ += "\nThe file has the " + header.kind + " '" + header.name +
                 "', but no node of the program takes its state. If it has a new name, add renamed(\"" + header.name +
                 "\", \"...\") to .upgrades. Otherwise " + or_forget(header.name, 0);
  }
  if (!problems_.empty()) {
    throw Error(subject_ + ": the program does not fit the state file." + problems_ +
                "\nForgetting one node can repeat or omit elements. To compute all results again, " + kStartAfresh);
  }
  refuse_changed_choices(subject_, plans_, chosen_, stored_);
  make_header();
}

bool Restoration::is_forgotten(const std::string& name) const {
  return std::ranges::find(options_.forget, name) != options_.forget.end();
}

void Restoration::check_options() {
  for (const Upgrade& upgrade : options_.upgrades) {
    if (std::ranges::find(plans_, upgrade.to, &NodePlan::name) == plans_.end() || upgrade.to.empty())
      problems_ += "\nAn upgrade is for '" + upgrade.to + "', but no node with a state has this name";
    if (upgrade.from == upgrade.to && upgrade.conversion &&
        upgrade.conversion->old_signature == upgrade.conversion->new_signature) {
      problems_ += "\nThe upgrade of '" + upgrade.to +
                   "' keeps the type, so it would run again at each start. Rename the node, and use upgrade<Old>(\"" +
                   upgrade.from + "\", \"new name\", convert)";
    }
  }
}

const StoredNode* Restoration::stored_as(const std::string& name) const {
  const auto found = std::ranges::find(stored_.nodes, name, [](const StoredNode& node) { return node.header.name; });
  return found != stored_.nodes.end() ? &*found : nullptr;
}

// A name in `forget` drops a state only once, so that the program can be restarted with that option.
const StoredNode* Restoration::choose_stored(const NodePlan& plan) {
  if (const StoredNode* const own = stored_as(plan.name))
    return is_forgotten(plan.name) && (own->header.flags & FileNodeHeader::kWasForgotten) == 0 ? nullptr : own;
  for (const Upgrade& upgrade : options_.upgrades) {
    const StoredNode* const old = upgrade.to == plan.name ? stored_as(upgrade.from) : nullptr;
    if (old == nullptr) continue;
    if (std::ranges::find(plans_, upgrade.from, &NodePlan::name) != plans_.end() ||
        std::ranges::find(chosen_, old) != chosen_.end())
      problems_ +=
          "\n" + plan.title() + " cannot take the state of '" + upgrade.from + "', because another node takes it too";
    return old;
  }
  return nullptr;
}

// Returns what is different and what to do, or an empty text.
std::string Restoration::compare(NodePlan& plan, const StoredNode& stored) {
  if (stored.header.kind != plan.node->kind())
    return "has the kind " + std::string(plan.node->kind()) + ", but had the kind " + stored.header.kind +
           ". Undo that change";
  std::string difference = fit_slots(plan.state, stored.header.signature, plan, stored);
  if (difference.empty() && !stored.recorded.empty())
    difference = fit_slots(plan.recorded, stored.header.recorded_signature, plan, stored);
  return difference;
}

const Conversion* Restoration::conversion_for(const std::string& old, const StateSlot& slot,
                                              const Conversion& offered) {
  if (slot.is_setting) return nullptr;
  if (old == offered.old_signature && slot.signature == offered.new_signature) return &offered;
  std::optional<Conversion> nested = nested_conversion(old, slot.signature, offered);
  return nested ? &nested_.emplace_back(*std::move(nested)) : nullptr;
}

std::string Restoration::fit_slots(NodeState& state, const std::string& signature, const NodePlan& plan,
                                   const StoredNode& stored) {
  const std::vector<std::string> old = with_added_settings(lines_of_signature(signature), state);
  const std::string both = on_one_line(state.signature()) + ", but the file has " + on_one_line(signature);
  if (old.size() != state.slots.size()) return "saves " + both + ". Undo that change";
  // First, each upgrade of this node is given to the slots that it can convert, from the last slot to the first.
  for (const Upgrade& upgrade : options_.upgrades) {
    const Conversion* const conversion =
        upgrade.to == plan.name && upgrade.from == stored.header.name ? upgrade.conversion.get() : nullptr;
    if (conversion == nullptr) continue;
    bool is_used = false;
    for (std::size_t i = old.size(); i-- > 0;) {
      const Conversion* const fitting = conversion_for(old[i], state.slots[i], *conversion);
      if (fitting == nullptr) continue;
      state.slots[i].conversion = fitting;
      is_used = true;
      // If the type stays the same, the upgrade converts only the state, and not a key of that type.
      if (old[i] == state.slots[i].signature) break;
    }
    if (!is_used && upgrade.from != upgrade.to && &state == &plan.state && !old.empty())
      return "has an upgrade from " + conversion->old_signature + " to " + conversion->new_signature + ". It saves " +
             both + ". Correct the types";
  }
  // Then each slot must be unchanged or have a conversion.
  for (std::size_t i = 0; i < old.size(); ++i) {
    const StateSlot& slot = state.slots[i];
    if (slot.signature == old[i] || slot.conversion != nullptr) continue;
    if (slot.is_setting) return "has " + slot.signature + ", but the file has " + old[i] + ". Undo that change";
    return "has changed its type: it saves " + slot.signature + ", but the file has " + old[i] +
           ". Add upgrade<Old>(\"" + plan.name +
           "\", convert) to .upgrades. Old is the type in the file or that of its collected elements (i8 is an integer "
           "of 8 bytes), and convert returns "
           "exactly the new type";
  }
  return "";
}

// Lists the nodes that this run stores, with their ids and flags. It also notes the obstacles to a reshard.
void Restoration::make_header() {
  std::set<std::uint64_t> used;
  for (const StoredNode& node : stored_.nodes) used.insert(node.header.id);
  std::map<std::string, std::uint64_t> ids;
  std::uint64_t unused = 0;
  for (std::size_t i = 0; i < plans_.size(); ++i) {
    const NodePlan& plan = plans_[i];
    FileNodeHeader& header = header_.nodes.emplace_back();
    if (!plan.is_stored()) continue;
    // A node keeps the id of its stored state. Otherwise it gets the first id that the file does not use.
    std::uint64_t& id = ids[plan.name];
    if (chosen_[i] != nullptr) id = chosen_[i]->header.id;
    while (id == 0) id = used.contains(++unused) ? 0 : unused;
    header = {id,
              plan.name,
              plan.node->kind(),
              plan.state.signature(),
              plan.recorded.signature(),
              (plan.is_named_by_user ? 0 : FileNodeHeader::kMayVanish) |
                  (is_forgotten(plan.name) ? FileNodeHeader::kWasForgotten : 0)};
    if (plan.state.spec.saves_overtaken) header.flags |= FileNodeHeader::kSavesOvertaken;
    header.flags |= static_cast<std::uint64_t>(plan.state.reshard_mode) << FileNodeHeader::kReshardModeShift;
    if (chosen_[i] != nullptr && is_stranded(plan.state, chosen_[i]->header)) {
      header.flags |= FileNodeHeader::kIsStranded;
      header_.refusal_to_reshard += "\n" + plan.title() +
                                    " ran in several shards before its exchange was added, and their states cannot be "
                                    "combined. Start again under another .name";
    }
    // A placement checks that a node's keys are those of the exchange before it, so that a reshard can divide them.
    // Keys that an earlier run has saved without that check are in doubt.
    if (!plan.state.placement || chosen_[i] == nullptr) continue;
    header.flags |= chosen_[i]->header.flags & FileNodeHeader::kWasDivided;
    if (plan.state.context.shard.count == 1 && chosen_[i]->keys > 0 && chosen_[i]->header.mode() != ReshardMode::kKeys)
      plan.state.placement->is_in_doubt = true;
    plan.state.placement->was_divided = (header.flags & FileNodeHeader::kWasDivided) != 0;
  }
}

void Restoration::load(bool (*is_wanted)(const NodePlan&)) {
  std::map<const NodeBase*, const NodeState*> states;
  for (std::size_t i = 0; i < plans_.size(); ++i) {
    NodeState& state = plans_[i].state;
    states[plans_[i].node] = &state;
    // If a node has declared its saved watermarks after some time wrong, the nodes after it drop theirs too.
    EventNanos accepted = kUntimed;
    for (const NodePlan::Edge& edge : plans_[i].edges) {
      if (edge.closes_cycle) continue;
      state.latest_watermark = std::min(state.latest_watermark, states.at(edge.from)->latest_watermark);
      accepted = std::max(accepted, states.at(edge.from)->latest_accepted);
    }
    if (accepted != kUntimed) state.latest_accepted = accepted;
    if (chosen_[i] == nullptr || (is_wanted != nullptr && !is_wanted(plans_[i]))) continue;
    plans_[i].node->life()->set_half_loaded();
    try {
      load_node(i);
    } catch (const std::bad_alloc&) {
      // The advice to forget the state would be wrong here.
      throw;
    } catch (const WrongResult& refusal) {
      throw WrongResult(refusal.cause(),
                        subject_ + ": cannot continue with " + plans_[i].title() + ": " + refusal.what());
    } catch (const UnreadablePage& error) {
      throw Unavailable(subject_ + ": " + error.what());
    } catch (...) {
      throw Error(subject_ + ": cannot continue with " + plans_[i].title() + ": " +
                  Failure{std::current_exception(), ""}.message() + ", or " + kStartAfresh + ". Only if " +
                  (plans_[i].inlets.empty() ? "the later nodes may miss its elements or count them twice, "
                                            : "its results may lack the earlier elements, ") +
                  or_forget(chosen_[i]->header.name, chosen_[i]->header.flags));
    }
  }
}

void Restoration::load_node(std::size_t index) {
  NodePlan& plan = plans_[index];
  const StoredNode& stored = *chosen_[index];
  // After a change of the number of shards, the node loads from the former shards instead, and may need none of them.
  if (stored_.former.empty()) {
    load_state(plan, stored, nullptr);
    load_watermarks(plan, stored.watermarks);
  } else if (!load_from_former_shards(plan, stored.header, stored_, own_partitions_,
                                      [&](const StoredNode& former, ReshardInput& reshard_input) {
                                        load_state(plan, former, &reshard_input);
                                      })) {
    return;
  }
  load_recorded(plan, stored, replay_.emplace_back(RestoredNode{index}));
  // The conversions are needed only for loading.
  for (NodeState* const state : {&plan.state, &plan.recorded}) {
    for (StateSlot& slot : state->slots) slot.conversion = nullptr;
  }
}

void Restoration::load_state(NodePlan& plan, const StoredNode& stored, ReshardInput* reshard_input) {
  Decoder in(stored.state);
  SavesCall call{.mode = SavesCall::Mode::kLoad,
                 .state = plan.state,
                 .in = &in,
                 .rows = &stored.rows,
                 .rewrites_rows = std::ranges::any_of(plan.state.slots, &StateSlot::conversion),
                 .shared = &shared_,
                 .reshard_input = reshard_input};
  SavedState saved(call);
  plan.node->saves(saved);
  call.check_input(true);
  if (call.when_accepted) when_accepted_.push_back(std::move(call.when_accepted));
}

void Restoration::load_recorded(NodePlan& plan, const StoredNode& stored, RestoredNode& restored) {
  Decoder in(stored.recorded);
  SavesCall call{.mode = SavesCall::Mode::kLoad, .state = plan.recorded, .in = &in};
  SavedState saved(call);
  while (in.left() > 0) {
    RecordedHead head;
    if (!in.read(head) || head.inlet >= plan.recorded.slots.size()) call.check_input(false);
    RestoredNode::Entry& entry = restored.entries.emplace_back(RestoredNode::Entry{head.inlet, head.time});
    if (head.is_watermark) {
      saved.text(entry.edge);
      entry.time = plan.state.unless_too_late(entry.time);
      continue;
    }
    const StoredType& type = plan.recorded.slots[head.inlet].type;
    entry.element = {type.make(), type.free};
    saved.value(head.inlet, entry.element.get());
  }
}

// The first snapshot saves the lengths of the output files before any element passes. Without it, a crash before the
// first regular snapshot would write the output twice.
std::shared_ptr<Snapshot> Restoration::accept() {
  for (const NodePlan& plan : plans_) {
    if (!starts_afresh_) refuse_earlier_output(*plan.node);
  }
  for (const auto& change : when_accepted_) change();
  // This snapshot has no barrier and waits for no parts, because all nodes are saved right here.
  auto first = std::make_shared<Snapshot>(0, plans_.size(), 0, [] {});
  for (std::size_t i = 0; i < plans_.size(); ++i) {
    if (plans_[i].state.has_state) first->save_node(plans_[i], i, &shared_);
    if (plans_[i].is_stored()) first->nodes[i].watermarks = save_watermarks(plans_[i]);
  }
  // The recorded elements have not been delivered yet, so this snapshot must have them again.
  for (const RestoredNode& node : replay_) {
    for (const RestoredNode::Entry& entry : node.entries)
      first->record(plans_[node.index], node.index,
                    {!entry.element, static_cast<std::uint32_t>(entry.inlet), entry.time}, entry.element.get(),
                    entry.edge);
  }
  if (const std::exception_ptr error = first->result().error) std::rethrow_exception(error);
  for (NodeChanges& node : first->nodes) node.finish();
  if ((stored_.number == 0 && stored_.former.empty()) || starts_afresh_) return first;
  for (const NodePlan& plan : plans_) {
    if (plan.state.spec.when_continued) plan.state.spec.when_continued();
  }
  log(LogLevel::kInfo, "persist",
      subject_ + " continues from " +
          (stored_.former.empty() ? "snapshot " + std::to_string(stored_.number) : "the former shards"));
  return first;
}

}  // namespace penstock::detail
