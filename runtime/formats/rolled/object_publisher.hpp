// Publishes the files of rolled output as objects, each exactly once. An object cannot be renamed. So a file is staged
// as a multipart upload at its final path, and completing that upload is the commit. Like a rename, it works only once,
// even if a consumer has taken the object away.
//
// An upload that has vanished may have been completed or aborted, and the storage does not tell which. So the staged
// file stays in the hidden folder without its content, as a *receipt*: its size says how far the publishing has come.
#pragma once

#include "runtime/formats/rolled/publisher.hpp"

namespace penstock::detail::rolling {

// Uploads files, and completes the uploads. The requests of a round block, and throw like those of an ObjectStore. An
// upload needs the final path, so the round also chooses the numbers.
class ObjectPublisher final : public Publisher {
 public:
  using Publisher::Publisher;

  // It ignores an outage, waits only for some seconds, and does nothing on the thread of a loop.
  void check_target() const override;
  Spool::Root spool_root(const std::string* state_file) const override;

  std::size_t most_builds() const override { return 128; }
  void plan_build(const Part& part, Round& round) override;
  Numbered stage(Part& part, const Round::Build& build) override;
  Verdict judge(Part& part, const Round::Move& move, Moved moved) override;

  const char* format() const override { return "rolled objects, format 1"; }
  void saves(SavedState& saved, Part& part) const override;
  std::string place_of_root(const std::string& /*state_file*/) const override { return pattern_.root(); }
  const char* advice_for_lost_spool() const override {
    return ", or set PENSTOCK_SPOOL_DIR to the folder that has this hidden folder";
  }
  void remove(const std::vector<Published>& files, const std::string& sink_id) const override;

 private:
  void publish(Round& round, const std::stop_token& stop) const override;
  void build(Round& round, const std::stop_token& stop) const override;
};

}  // namespace penstock::detail::rolling
