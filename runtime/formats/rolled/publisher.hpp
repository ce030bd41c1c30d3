// Makes the complete files of rolled output (penstock/formats/rolled.hpp) visible, each exactly once. The protocol depends
// on the storage: DiskPublisher renames files, and ObjectPublisher completes uploads. The Dataset does everything else.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "runtime/formats/rolled/part_numbers.hpp"
#include "runtime/formats/rolled/round.hpp"

namespace penstock::detail::rolling {

// The protocol of one sink. Only run() and the functions that it calls may use the sink's thread, and they use no
// member but `target_`. check_target() runs while the sink is constructed, and all others run on the node's loop.
class Publisher {
 public:
  // The members of the Dataset that its publisher uses.
  struct Context {
    const RolledTarget& target;
    const PathPattern& pattern;
    const Spool& spool;
    PartNumbers& numbers;
  };
  // The number that a part gets when it is staged.
  struct Numbered {
    std::uint64_t number;
    bool has_met_foreign;  // Another run has taken an earlier number.
  };
  // Says how a part continues after its move.
  struct Verdict {
    enum class Next : std::uint8_t { kPublished, kBuildAgain, kNextNumber };

    Next next;
    bool leaves_file = false;  // Its staged file must be deleted after the next snapshot.
  };
  // A file that an earlier job has published.
  struct Published {
    std::string name;
    std::filesystem::path path;
  };

  explicit Publisher(const Context& context)
      : target_(context.target), pattern_(context.pattern), spool_(context.spool), numbers_(context.numbers) {}
  virtual ~Publisher() = default;

  // ---- before the first round

  // These two functions throw Error if the sink could not publish at all, or no file with this name.
  virtual void check_target() const = 0;
  virtual void check_name(const std::string& /*name*/) const {}
  // Returns the local folder in which the sink has its hidden folder. `state_file` is null without persist(), and empty
  // if the state is on a server.
  virtual Spool::Root spool_root(const std::string* state_file) const = 0;

  // ---- the rounds

  virtual std::size_t most_builds() const = 0;
  // Completes the plan for the last build of the round.
  virtual void plan_build(const Part& /*part*/, Round& /*round*/) {}
  // Deletes, publishes and builds the files, in this order. The results are valid even if it throws.
  void run(Round& round, const std::stop_token& stop) const;
  // Chooses the path of a part whose file is complete.
  virtual Numbered stage(Part& part, const Round::Build& build) = 0;
  // Throws Error if the part can never be published.
  virtual Verdict judge(Part& part, const Round::Move& move, Moved moved) = 0;

  // ---- the saved state

  // Returns the name of the format, which a state must match.
  virtual const char* format() const = 0;
  // Saves or loads the members of a part that only this publisher uses.
  virtual void saves(SavedState& /*saved*/, Part& /*part*/) const {}
  // Returns a text for the folder of the dataset that stays the same if the whole job is moved.
  virtual std::string place_of_root(const std::string& state_file) const = 0;
  // Returns the end of the message for a spool that is missing.
  virtual const char* advice_for_lost_spool() const { return ""; }
  // Removes the files of the old sink with this ID, for a fresh start.
  virtual void remove(const std::vector<Published>& files, const std::string& sink_id) const = 0;

 protected:
  // These two functions do the moves and the builds of a round. After an error, the moves without a result are repeated.
  virtual void publish(Round& round, const std::stop_token& stop) const = 0;
  virtual void build(Round& round, const std::stop_token& stop) const = 0;

  // If names repeat, any forgotten name may come again. So each counts as being of the oldest period.
  std::int64_t time_of_name(const Part& part) const { return pattern_.repeats_names() ? INT64_MIN : part.period.start; }

  const RolledTarget& target_;
  const PathPattern& pattern_;
  const Spool& spool_;
  PartNumbers& numbers_;
};

// Returns the publisher for the storage that the pattern of the target names.
std::unique_ptr<Publisher> make_publisher(const Publisher::Context& context);

// Returns whether the part with this number may overwrite an existing file.
inline bool may_replace_file(const RolledTarget& target, std::uint64_t number) {
  return target.is_whole_file && number == 1;
}

// Returns the path at which a single file is published after an incomplete input.
std::filesystem::path incomplete_path_of(const PathPattern& pattern);

}  // namespace penstock::detail::rolling
