// Texts, random names and tokens.
#include "proto/text.hpp"

#include <gtest/gtest.h>

#include <set>
#include <string>

#include "proto/link/token.hpp"
#include "proto/random.hpp"

namespace penstock {
namespace {

TEST(Text, IsCutBetweenTwoCharacters) {
  EXPECT_EQ(proto_text::beginning("abc", 3), "abc");
  EXPECT_EQ(proto_text::beginning("abcd", 3), "abc");
  EXPECT_EQ(proto_text::beginning("a\xC3\xA9z", 2), "a");
  EXPECT_EQ(proto_text::beginning("\xF0\x9F\x92\xA7", 3), "");
  EXPECT_EQ(proto_text::beginning(std::string(100, '\x80'), 50).size(), 47u) << "of another encoding";
}

TEST(ProcessName, IsReadableAndNewEachTime) {
  std::set<std::string> names;
  for (int i = 0; i < 1000; ++i) names.insert(proto_random::name_of_process("host"));
  EXPECT_EQ(names.size(), 1000u);
  const std::string begin = "host-" + std::to_string(getpid()) + "-";
  EXPECT_EQ(names.begin()->substr(0, begin.size()), begin);
  EXPECT_EQ(names.begin()->size(), begin.size() + 6);
}

TEST(Token, IsEqualToItselfOnly) {
  const std::string token = proto_random::token();
  EXPECT_EQ(token.size(), 32u);
  EXPECT_NE(token, proto_random::token());
  EXPECT_TRUE(proto_token::equal(token, token));
  for (const std::string& other : {std::string(), token.substr(1), token + token, token + "a", "X" + token.substr(1)}) {
    EXPECT_FALSE(proto_token::equal(other, token)) << other;
  }
}

}  // namespace
}  // namespace penstock
