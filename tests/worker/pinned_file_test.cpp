#include "worker/supervisor/pinned_file.hpp"
#include "worker/supervisor/preload.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <vector>

namespace penstock::worker {
namespace {

class WorkerPinnedFile : public ::testing::Test {
 protected:
  WorkerPinnedFile() { std::filesystem::create_directory(folder_); }
  ~WorkerPinnedFile() override { std::filesystem::remove_all(folder_); }

  static void write(const std::string& path, const std::string& text) { std::ofstream(path) << text; }
  static std::string read(const std::string& path) {
    std::ifstream file(path);
    return {std::istreambuf_iterator<char>(file), {}};
  }

  const std::string folder_ = testing::TempDir() + "pinned_file." + std::to_string(getpid());
  const std::string path_ = folder_ + "/app";
};

TEST_F(WorkerPinnedFile, HasItsPathWhileItIsThere) {
  write(path_, "old");
  const PinnedFile file(path_);
  EXPECT_EQ(file.path(), path_);
  EXPECT_EQ(file.path_for_others(), path_);
}

TEST_F(WorkerPinnedFile, StaysTheSameWhenItsPathIsAnotherFile) {
  write(path_, "old");
  const PinnedFile file(path_);
  write(folder_ + "/new", "new");
  std::filesystem::rename(folder_ + "/new", path_);
  EXPECT_EQ(read(file.path()), "old");
  EXPECT_EQ(read(file.path_for_others()), "old");
  EXPECT_EQ(file.name(), path_);
}

TEST_F(WorkerPinnedFile, OutlivesItsPath) {
  write(path_, "old");
  const PinnedFile file(path_);
  std::filesystem::remove(path_);
  EXPECT_EQ(read(file.path()), "old");
}

TEST_F(WorkerPinnedFile, LeavesAScriptToItsInterpreter) {
  write(path_, "#!/bin/sh\n");
  const PinnedFile file(path_);
  std::filesystem::remove(path_);
  EXPECT_EQ(file.path(), path_);
}

TEST_F(WorkerPinnedFile, NamesThisProgram) {
  EXPECT_EQ(PinnedFile(kThisProgram).name(), std::filesystem::read_symlink(kThisProgram));
}

TEST(PathsToLoad, KeepTheFolderOfAnOrdinaryLibraryWithASpaceInItsPath) {
  const std::string path = ::testing::TempDir() + "my tasks " + std::to_string(getpid()) + ".so";
  std::ofstream(path) << "no extension";
  std::vector<PinnedFile> libraries;
  libraries.emplace_back(path);
  EXPECT_EQ(paths_to_load(libraries), std::vector{path});
  std::filesystem::remove(path);
}

}  // namespace
}  // namespace penstock::worker
