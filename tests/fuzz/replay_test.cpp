// Runs the fuzz targets of this program with a small corpus, without libFuzzer.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <iostream>
#include <sstream>

#include "tests/fuzz/target.hpp"

namespace penstock::fuzz {
namespace {

TEST(FuzzTargets, SurviveTheirSeeds) {
  ASSERT_FALSE(targets().empty());
  for (const Target& target : targets()) {
    const Seeds seeds = target.seeds();
    EXPECT_FALSE(seeds.empty()) << target.name;
    std::cout << target.name << ": " << seeds.size() << " seeds" << std::endl;  // a finding aborts the program
    for (const std::string& seed : seeds) target.run(seed);
  }
}

TEST(FuzzTargets, SurviveTheInputsOfEarlierFindings) {
  for (const Target& target : targets()) {
    const std::filesystem::path folder = std::filesystem::path(FUZZ_FINDINGS) / target.name;
    if (!std::filesystem::exists(folder)) continue;
    for (const auto& file : std::filesystem::directory_iterator(folder)) {
      std::cout << file.path().string() << std::endl;
      std::ostringstream input;
      input << std::ifstream(file.path(), std::ios::binary).rdbuf();
      target.run(input.str());
    }
  }
}

}  // namespace
}  // namespace penstock::fuzz
