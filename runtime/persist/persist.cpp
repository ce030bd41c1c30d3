#include "penstock/persist.hpp"

#include <utility>

#include "penstock/error.hpp"
#include "runtime/persist/loop_pause.hpp"
#include "runtime/persist/restore.hpp"
#include "runtime/persist/snapshots.hpp"
#include "runtime/persist/survey.hpp"

// See runtime/state/may_persist.hpp.
extern "C" void penstock_may_persist() {}

namespace penstock {

void Persistence::save() const { snapshots_->save(); }

void Persistence::copy_to(const std::string& path) const { snapshots_->copy_to(path); }

Persistence detail::PersistDoor::open(const NodeHandle& node, const std::string& path, const PersistOptions& options) {
  const std::string subject = "persist('" + path + "')";
  options.every.positive(subject + ": every");
  const std::vector<NodePtr> nodes = node.pin()->graph()->nodes();
  prepare_nodes(subject, nodes);
  const LoopPause pause(nodes);
  Survey survey(subject, nodes);
  auto file = std::make_unique<StateFile>(path);
  Restoration restoration(subject, survey, options, file->read());
  restoration.load();
  const auto first = restoration.accept();
  file->write(restoration.header(), *first);
  auto snapshots = Snapshots::start(std::move(survey), restoration.take_replay(), std::move(file), restoration.header(),
                                    *first, options.every);
  return {node, std::move(snapshots)};
}

}  // namespace penstock
