#include "penstock/persist.hpp"

#include <new>
#include <utility>

#include "penstock/error.hpp"
#include "runtime/graph/shortage.hpp"
#include "runtime/persist/file_roles.hpp"
#include "runtime/persist/journals.hpp"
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
  prepare_for_no_memory();
  const LoopPause pause(nodes);
  try {
    Survey survey(subject, nodes);
    check_file_roles(subject, path, survey);
    auto file = std::make_unique<StateFile>(path);
    StoredState stored = file->read();
    match_spellings(survey, stored);
    check_journals(subject, path, survey, stored, options);
    Restoration restoration(subject, survey, options, std::move(stored));
    restoration.load();
    const auto first = restoration.accept();
    file->write(restoration.header(), *first);
    remove_unused_journals(path, *first);
    warn_of_sources_without_journal(survey);
    const auto starts = std::make_shared<Starts>(path, file->number() - 1);
    auto snapshots = Snapshots::start(std::move(survey), restoration.take_replay(), std::move(file),
                                      restoration.header(), *first, starts, options.every);
    first->set_over();
    return {node, std::move(snapshots)};
  } catch (const std::bad_alloc&) {
    release_spare_memory();
    throw Unavailable(subject +
                      ": the program is out of memory. Keep the state file, and give the program more memory");
  }
}

}  // namespace penstock
