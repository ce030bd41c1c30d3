#include "worker/crash/crash_text.hpp"

#include <gtest/gtest.h>

#include <cstring>
#include <memory>

#include "proto/profile/stack_names.hpp"

namespace penstock::worker {
namespace {

using proto_profile::brief_name;

TEST(CrashText, ShortensTheNamesOfFunctions) {
  EXPECT_EQ(brief_name("measure(Frame const&)"), "measure");
  EXPECT_EQ(brief_name("(anonymous namespace)::Model::run(int) const [clone .cold]"), "Model::run");
  EXPECT_EQ(brief_name("std::vector<int> geo::area<std::map<int, int> >(int (*)(int))"), "geo::area");
  EXPECT_EQ(brief_name("main::{lambda(int)#1}::operator()(int) const"), "main::{lambda#1}::operator()");
  EXPECT_EQ(brief_name("bool operator< <int>(A<int>, A<int>)"), "operator<");
  EXPECT_EQ(brief_name("std::vector<int>::operator[](unsigned long)"), "std::vector::operator[]");
  EXPECT_EQ(brief_name("operator delete(void*)"), "operator delete");
  EXPECT_EQ(brief_name("abort@@GLIBC_2.2.5"), "abort");
}

TEST(CrashText, SurvivesARecordThatTheCrashHasOverwritten) {
  const auto record = std::make_unique<CrashRecord>();
  std::memset(record.get(), 0x1B, sizeof(CrashRecord));
  record->frames[0].module = 0;
  const std::string text = crash_text(*record, "/no/program");
  EXPECT_TRUE(text.starts_with("Crash in \\u001b"));
  EXPECT_LT(text.size(), 2000U);
}

}  // namespace
}  // namespace penstock::worker
