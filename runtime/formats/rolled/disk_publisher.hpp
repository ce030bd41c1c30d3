// Publishes the files of rolled output in a local folder, each exactly once. A file is staged in the hidden folder, and
// is renamed when a snapshot with its name is durable.
//
// The rename is the commit: after a restart, a staged file that is missing counts as published, wherever it is now. The
// rows stay in the spool for one more snapshot. So if the whole hidden folder was deleted, a restart misses the spool
// and fails, instead of taking the files for published.
#pragma once

#include "runtime/formats/rolled/publisher.hpp"

namespace penstock::detail::rolling {

// Renames files from the hidden folder, which lies in the root of the dataset. It chooses their numbers on the loop.
class DiskPublisher final : public Publisher {
 public:
  using Publisher::Publisher;

  void check_target() const override;
  void check_name(const std::string& name) const override;
  Spool::Root spool_root(const std::string* /*state_file*/) const override { return {pattern_.root()}; }

  // Each file that is being built has a descriptor.
  std::size_t most_builds() const override { return 16; }
  Numbered stage(Part& part, const Round::Build& build) override;
  Verdict judge(Part& part, const Round::Move& move, Moved moved) override;

  const char* format() const override { return "rolled files, format 1"; }
  std::string place_of_root(const std::string& state_file) const override;
  void remove(const std::vector<Published>& files, const std::string& sink_id) const override;

 private:
  void publish(Round& round, const std::stop_token& stop) const override;
  void build(Round& round, const std::stop_token& stop) const override;
};

}  // namespace penstock::detail::rolling
