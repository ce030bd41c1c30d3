// Collects the stack samples that a stream's client and workers send, and merges them into one profile for the
// dashboard and `penstock profile`.
#include "scheduler/dashboard/profiles.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string_view>

#include "penstock/detail/utf8.hpp"
#include "proto/text.hpp"
#include "scheduler/dashboard/streams_json.hpp"

namespace penstock::scheduler {
namespace {

// These limit the bytes of a name, line or problem, and those of one stack.
constexpr std::size_t kLongestProfileText = 500;
constexpr std::size_t kLongestProfileStack = 65'536;
// The approximate memory of a stack's entry, without its texts.
constexpr std::size_t kStackEntryBytes = 100;

std::string profile_text(std::string_view text, std::size_t limit = kLongestProfileText) {
  return detail::printable(proto_text::beginning(text, limit));
}

}  // namespace

bool Profiles::Profile::is_done(TimePoint now) const {
  const bool expects = std::ranges::any_of(processes, [](const auto& each) { return each.second.is_expected; });
  return now >= (expects ? request.end + kAnswerTimeout : request.end);
}

bool Profiles::start(const StreamSnapshot& stream, std::chrono::seconds duration, TimePoint now) {
  ProfileRequest request{.stream = stream.key(), .end = now + duration};
  for (const StreamNode& node : stream.nodes) request.nodes.insert(node.id);
  {
    const detail::MutexLock lock(mutex_);
    // The new profile replaces that of the same row, unless this very stream is still being profiled. If the row has
    // none and the table is full, it replaces the oldest finished profile.
    auto old = std::ranges::find_if(profiles_, [&](const auto& each) { return each.second.row == stream.row(); });
    if (old != profiles_.end() && old->second.request.stream == stream.key() && !old->second.is_done(now)) return true;
    if (old == profiles_.end() && profiles_.size() == kMostProfiles) {
      old = std::ranges::find_if(profiles_, [&](const auto& each) { return each.second.is_done(now); });
      if (old == profiles_.end()) return false;
    }
    if (old != profiles_.end()) profiles_.erase(old);
    request.number = ++last_number_;
    profiles_[request.number] = {request, stream.row(), duration};
  }
  ask_(request);
  return true;
}

void Profiles::expect(std::uint64_t number, std::uint64_t peer, const std::string& name, bool is_worker) {
  const detail::MutexLock lock(mutex_);
  if (profiles_.contains(number)) profiles_[number].processes.emplace(peer, Process{profile_text(name), is_worker});
}

void Profiles::add(std::uint64_t number, std::uint64_t peer, const proto_profile::Part& part) {
  const detail::MutexLock lock(mutex_);
  if (!profiles_.contains(number) || !profiles_[number].processes.contains(peer)) return;
  Profile& profile = profiles_[number];
  Process& process = profile.processes[peer];
  if (!std::exchange(process.is_expected, false)) return;
  process.problem = profile_text(part.problem);
  const std::string root = process.is_worker ? "workers;" : "program;";
  for (const proto_profile::Part::Stack& stack : part.stacks) {
    std::pair key{root + stack.frames.substr(0, kLongestProfileStack), profile_text(stack.line)};
    const std::size_t bytes = key.first.size() + key.second.size() + kStackEntryBytes;
    // A new stack adds to the size of the profile. Beyond the limit, its samples go to one entry for all other stacks.
    if (!profile.stacks.contains(key) && (profile.bytes += bytes) > kMostBytes)
      key = {root + proto_profile::kOtherStacks, ""};
    profile.stacks[key] += stack.samples;
    process.samples += stack.samples;
  }
}

void Profiles::lost(std::uint64_t peer) {
  const detail::MutexLock lock(mutex_);
  for (auto& [number, profile] : profiles_) {
    const auto found = profile.processes.find(peer);
    if (found != profile.processes.end() && std::exchange(found->second.is_expected, false))
      found->second.problem = "it has disconnected during the profile";
  }
}

std::vector<ProfileRequest> Profiles::recording(TimePoint now) {
  std::vector<ProfileRequest> requests;
  const detail::MutexLock lock(mutex_);
  for (const auto& [number, profile] : profiles_) {
    if (now < profile.request.end) requests.push_back(profile.request);
  }
  return requests;
}

std::string Profiles::json_of(const std::string& id, TimePoint now) {
  using Json = nlohmann::json;
  detail::UniqueLock lock(mutex_);
  const auto has_id = [&](const StreamKey& key) { return stream_id(key.first, key.second) == id; };
  const auto found = std::ranges::find_if(
      profiles_, [&](const auto& each) { return has_id(each.second.row) || has_id(each.second.request.stream); });
  if (found == profiles_.end()) return kNone;
  const Profile profile = found->second;
  lock.unlock();  // The scheduler must not wait for the encoding.
  Json out{{"state", profile.is_done(now) ? "done" : "recording"},
           {"number", profile.request.number},
           {"seconds", profile.duration.count()},
           {"age", (now - profile.request.end + profile.duration) / std::chrono::milliseconds(1)},
           {"sample_ms", proto_profile::kSamplePeriod.count()}};
  if (!profile.is_done(now)) return out.dump();
  out["processes"] = out["stacks"] = Json::array();
  for (const auto& [peer, process] : profile.processes) {
    out["processes"].push_back({{"name", process.name},
                                {"is_worker", process.is_worker},
                                {"samples", process.samples},
                                {"problem", process.problem.empty() ? Json() : Json(process.problem)}});
  }
  for (const auto& [key, samples] : profile.stacks)
    out["stacks"].push_back({{"frames", detail::printable(key.first)}, {"line", key.second}, {"samples", samples}});
  return out.dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace penstock::scheduler
