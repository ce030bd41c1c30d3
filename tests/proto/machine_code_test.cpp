// Tests the reading of ARM64 code on any machine. tests/globals runs the code of the machine itself.
#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <tuple>
#include <vector>

#include "proto/globals/function_facts.hpp"

namespace penstock::proto_globals {
namespace {

TEST(MachineCode, OfArmLeadsFromAPageToTheVariablesOfItsSection) {
  constexpr std::array<std::uint32_t, 11> kCode{
      0xB000001E,  // adrp x30, the next page
      0x910043DE,  // add x30, x30, #16
      0x6D4087C0,  // ldp d0, d1, [x30, #8]
      0xB8420FC1,  // ldr w1, [x30, #32]!
      0xB90007C1,  // str w1, [x30, #4]
      0x34000041,  // cbz w1, after the return
      0xD65F03C0,  // ret
      0xF94007C2,  // ldr x2, [x30, #8]
      0xF8617843,  // ldr x3, [x2, x1, lsl #3]
      0x910103C0,  // add x0, x30, #64
      0x94000100,  // bl 1024 bytes ahead
  };
  ASSERT_EQ(decoder_problem(), "");
  const auto code = decode({reinterpret_cast<const char*>(kCode.data()), sizeof kCode}, 0x10000, Architecture::kArm);
  const FunctionFacts facts = facts_of(code, {0x10000, 0x20000}, {});
  using Kind = Fact::Kind;
  using Row = std::tuple<Kind, Word, Word>;
  std::vector<Row> found;
  for (const Fact& fact : facts) found.emplace_back(fact.kind, fact.target.address, fact.size);
  const std::vector<Row> expected{{Kind::kTake, 0x11010, 0}, {Kind::kLoad, 0x11018, 16},
                                  {Kind::kLoad, 0x11030, 4}, {Kind::kStore, 0x11034, 4},
                                  {Kind::kLoad, 0x11038, 8}, {Kind::kDereference, 0x11038, 0},
                                  {Kind::kTake, 0x11070, 0}, {Kind::kCall, 0x10428, 0}};
  ASSERT_EQ(found, expected);
  EXPECT_EQ(facts.back().arguments[0].address, 0x11070U);
}

}  // namespace
}  // namespace penstock::proto_globals
