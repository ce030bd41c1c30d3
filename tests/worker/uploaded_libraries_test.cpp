#include "worker/supervisor/uploaded_libraries.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <vector>

#include "proto/appended_library.hpp"

namespace penstock::worker {
namespace {

using proto_upload::label_of;

ProgramFile uploaded_file(const std::string& bytes) {
  ProgramFile file = ProgramFile::create("program").value();
  EXPECT_TRUE(file.append(bytes).ok());
  return file;
}

std::string uploaded_bytes(const std::string& path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), {}};
}

TEST(UploadedLibraries, LeavesAProgramWithoutLibrariesAsItIs) {
  for (const std::string& bytes : {std::string("short"), std::string(1000, 'x')}) {
    ProgramFile file = uploaded_file(bytes);
    UploadedLibraries libraries;
    ASSERT_TRUE(libraries.take_from(file).ok());
    EXPECT_EQ(uploaded_bytes(file.path()), bytes);
    EXPECT_TRUE(libraries.variables().empty());
  }
}

TEST(UploadedLibraries, AreInAPrivateFolderWhileTheyExist) {
  ProgramFile file = uploaded_file("program" + ("one" + label_of("liba.so", 3)) + "other" + label_of("lib b.so.1", 5));
  std::string folder;
  {
    UploadedLibraries libraries;
    ASSERT_TRUE(libraries.take_from(file).ok());
    const std::string search_path = libraries.variables().at(0).second;
    folder = search_path.substr(0, search_path.find("/$ORIGIN"));
    EXPECT_EQ(uploaded_bytes(file.path()), "program");
    EXPECT_EQ(uploaded_bytes(folder + file.origin() + "/liba.so"), "one");
    EXPECT_EQ(uploaded_bytes(folder + file.origin() + "/lib b.so.1"), "other");
    EXPECT_EQ(std::filesystem::status(folder).permissions(), std::filesystem::perms::owner_all);
  }
  EXPECT_FALSE(std::filesystem::exists(folder));
}

TEST(UploadedLibraries, GiveWayOnlyToAnEqualInstalledFile) {
  const auto uses_installed = [](const std::string& bytes, const std::string& installed) {
    ProgramFile file = uploaded_file("program" + bytes + label_of("true", bytes.size(), "/bin/"));
    UploadedLibraries libraries(std::vector<std::string>{installed});
    EXPECT_TRUE(libraries.take_from(file).ok());
    return libraries.variables().at(0).second.find("/.root/bin/") != std::string::npos;
  };
  std::string bytes = uploaded_bytes("/bin/true");
  EXPECT_TRUE(uses_installed(bytes, "/bin/"));
  EXPECT_FALSE(uses_installed(bytes, "/opt/"));
  ++bytes.back();
  EXPECT_FALSE(uses_installed(bytes, "/bin/"));
}

TEST(UploadedLibraries, RefusesDamagedLabelsAndTooManyLibraries) {
  std::string many;
  for (std::size_t i = 0; i <= proto_upload::kMaxLibraries; ++i) many += label_of(std::to_string(i), 0);
  for (const std::string& end : {label_of("", 1), label_of("./a", 1), label_of("..", 1), label_of("a", 8),
                                 label_of(std::string(256, 'a'), 1), label_of("a", 0) + label_of("a", 0), many}) {
    ProgramFile file = uploaded_file("program" + end);
    EXPECT_FALSE(UploadedLibraries().take_from(file).ok());
  }
}

}  // namespace
}  // namespace penstock::worker
