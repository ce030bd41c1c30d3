#include "worker/crash/crash_text.hpp"

#include <gtest/gtest.h>

#include <cstring>
#include <memory>

#include "proto/profile/stack_names.hpp"
#include "proto/profile/symbols.hpp"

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

TEST(StackNames, StillHaveFunctionsBeyondTheMemoryLimit) {
  if (!proto_profile::Symbols::are_available()) GTEST_SKIP() << "libdw is not installed";
  const auto* const code = reinterpret_cast<const void*>(&brief_name);
  const auto file = std::make_shared<const detail::LoadedModule>(detail::module_of(code).value());
  proto_profile::SampledStack stack;
  stack.frames.push_back({file, reinterpret_cast<std::uintptr_t>(code) - file->base});
  const proto_profile::Part part = proto_profile::with_names({{stack, 1}}, -proto_profile::kMostLookupBytes);
  EXPECT_TRUE(part.problem.starts_with("its debug information took too much memory")) << part.problem;
  EXPECT_EQ(part.stacks.at(0).frames, "penstock::proto_profile::brief_name");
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
