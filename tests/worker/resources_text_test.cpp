// Tests the text of --resources with named units.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "proto/resources.hpp"
#include "worker/system/devices.hpp"

namespace penstock::proto_resources {
namespace {

TEST(NamedUnits, CountAsTheAmountOfTheirResource) {
  const Allocation all = parse_with_units("licence=3, gpu = [0, GPU-5e1f], port=[80]").value();
  EXPECT_EQ(all.amounts, (Resources{{"gpu", 2000}, {"licence", 3000}, {"port", 1000}}));
  EXPECT_EQ(names_of(all.units.at("gpu")), "0,GPU-5e1f");
}

TEST(NamedUnits, AreRefusedIfTheListIsEmptyOpenOrHasANameTwice) {
  for (const char* const text :
       {"gpu=[]", "gpu=[0,1", "gpu=[0,0]", "gpu=[0,,1]", "gpu=[0 1]", "gpu=[0]x", "gpu=[0-3]"}) {
    EXPECT_THAT(std::string(parse_with_units(text).status().message()), testing::HasSubstr("is not a list")) << text;
  }
}

TEST(NamedUnits, CannotBeChosenByATask) {
  EXPECT_THAT(std::string(parse("gpu=[1]").status().message()), testing::HasSubstr("this_task::units()"));
}

TEST(NamedUnits, AreDividedAmongTheWorkersOfAMachineUnlikePlainAmounts) {
  EXPECT_EQ(share_of_worker("gpu=[0,1,2], licence=2", 0, 2), "gpu=[0,2], licence=2");
  EXPECT_EQ(share_of_worker("gpu=[0,1,2], licence=2", 1, 2), "gpu=[1], licence=2");
  EXPECT_EQ(share_of_worker("gpu=[0], licence=2", 1, 2), "licence=2");
}

TEST(NamedUnits, HaveTheNumbersThatCudaUsesInThisProcess) {
  EXPECT_EQ(worker::device_number("6", "4,6"), 1U);
  EXPECT_EQ(worker::device_number("6", std::nullopt), 6U);
  EXPECT_EQ(worker::device_number("GPU-5e1f", std::nullopt), std::nullopt);
}

}  // namespace
}  // namespace penstock::proto_resources
