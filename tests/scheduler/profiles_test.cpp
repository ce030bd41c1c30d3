#include "scheduler/dashboard/profiles.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <nlohmann/json.hpp>
#include <string>

#include "scheduler/dashboard/router.hpp"

namespace penstock::scheduler {
namespace {

using namespace std::chrono_literals;

class StreamProfiles : public ::testing::Test {
 protected:
  static StreamSnapshot stream(std::uint64_t id) { return {.client = ClientId{1}, .id = id}; }
  nlohmann::json shown(Duration after) { return nlohmann::json::parse(profiles.json_of("1-1", begin + after)); }

  const TimePoint begin;
  int requests = 0;
  Profiles profiles{[this](const ProfileRequest& request) {
    ++requests;
    for (const std::uint64_t peer : {2U, 3U}) profiles.expect(request.number, peer, "mill", true);
  }};
};

TEST_F(StreamProfiles, AddUpOnePartOfEachProcessThatWasAsked) {
  profiles.start(stream(1), 5s, begin);
  for (const std::uint64_t peer : {2U, 2U, 4U, 3U}) {
    EXPECT_EQ(shown(6s)["state"], "recording");
    profiles.add(1, peer, {{{"f;g\n", "job.cpp:1", 10}}});
  }
  EXPECT_EQ(shown(6s)["stacks"].dump(), R"([{"frames":"workers;f;g\\n","line":"job.cpp:1","samples":20}])");
}

TEST_F(StreamProfiles, NameTheProcessesThatAreLostOrSilent) {
  profiles.start(stream(1), 5s, begin);
  profiles.lost(2);
  const nlohmann::json processes = shown(5s + Profiles::kAnswerTimeout)["processes"];
  EXPECT_EQ(processes[0]["problem"], "it has disconnected during the profile");
  EXPECT_EQ(processes[1]["problem"], "it has not answered in time");
}

TEST_F(StreamProfiles, AreLimitedInNumber) {
  for (std::uint64_t id = 1; id <= Profiles::kMostProfiles; ++id) EXPECT_TRUE(profiles.start(stream(id), 5s, begin));
  EXPECT_FALSE(profiles.start(stream(99), 5s, begin));
  EXPECT_TRUE(profiles.start(stream(99), 5s, begin + 1min));
  EXPECT_EQ(shown(1min)["state"], "none");
}

TEST_F(StreamProfiles, CountTheStacksBeyondTheirLimitTogether) {
  constexpr std::size_t kEach = 60'000;
  profiles.start(stream(1), 5s, begin);
  proto_profile::Part part;
  for (std::size_t i = 0; i < Profiles::kMostBytes / kEach + 3; ++i)
    part.stacks.push_back({std::string(kEach, 'f'), std::to_string(i), 1});
  profiles.add(1, 2, part);
  EXPECT_NE(profiles.json_of("1-1", begin + 1min).find(R"([other stacks]","line":"","samples":3})"), std::string::npos);
}

TEST_F(StreamProfiles, StartOnlyWithALoginAndAMethodThatOtherSitesCannotSend) {
  Snapshot snapshot;
  snapshot.streams.push_back(stream(1));
  Login login;
  login.accepts_bearer = [](std::string_view token, std::string_view) { return token == "ticket"; };
  Router router([&] { return snapshot; }, [] { return HttpCounters{}; }, 0s, {}, login, {}, &profiles);
  const auto status = [&](const char* method, const std::string& id, const char* bearer = "Bearer ticket") {
    return router.respond({method, "/api/v2/profiles/" + id, "", "localhost", "", bearer}).status;
  };
  for (const char* method : {"GET", "PUT"}) EXPECT_EQ(status(method, "1-1", ""), 401);
  for (const char* method : {"POST", "OPTIONS"}) EXPECT_EQ(status(method, "1-1"), 405);
  for (const std::string seconds : {"0", "61", "-1", "x", ""}) EXPECT_EQ(status("PUT", "1-1?seconds=" + seconds), 400);
  EXPECT_EQ(status("PUT", "1-2"), 409);
  EXPECT_EQ(status("GET", "1-1?seconds=5"), 200);
  EXPECT_EQ(requests, 0);
  for (int i = 0; i < 2; ++i) EXPECT_EQ(status("PUT", "1-1?seconds=60"), 200);
  EXPECT_EQ(requests, 1);
}

}  // namespace
}  // namespace penstock::scheduler
