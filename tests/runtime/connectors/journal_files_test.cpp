// Tests what the files of a journal keep, and which damage they notice.
#include "runtime/connectors/journal/journal_files.hpp"

#include <filesystem>
#include <string>
#include <vector>

#include "tests/runtime/persist/support.hpp"

namespace penstock {
namespace {

class JournalOnDisk : public ::testing::Test {
 protected:
  using Texts = std::vector<std::string>;
  static constexpr const char* kFirstFile = "0000000000000000";

  JournalOnDisk() {
    files.open();
    files.append(Texts{"a", "", "ccc"});
  }
  Texts from(std::uint64_t position) const {
    const auto messages = connectors::JournalFiles(path).read(position);
    return {messages.begin(), messages.end()};
  }
  bool refuses(std::uint64_t position, const std::string& text) const {
    return persist_tests::refusal_of([&] { from(position); }).find(text) != std::string::npos;
  }
  void put(const std::string& name, const std::string& bytes) const { std::ofstream(path / name) << bytes; }
  void continue_with(const std::string& message) const {
    connectors::JournalFiles again(path);
    again.read(0);
    again.open();
    again.append(Texts{message});
  }

  TempFolder folder;
  const std::filesystem::path path = folder / "messages" / "0123456789abcdef";
  connectors::JournalFiles files{path};
};

TEST_F(JournalOnDisk, ReturnsTheMessagesFromAPosition) {
  EXPECT_EQ(from(0), (Texts{"a", "", "ccc"}));
  EXPECT_EQ(from(2), Texts{"ccc"});
  EXPECT_EQ(from(3), Texts());
  EXPECT_TRUE(refuses(4, "is older than the snapshot"));
}

TEST_F(JournalOnDisk, DropsAnIncompleteWriteOfAnyLength) {
  const std::string head = persist_tests::content_of(path / "head");
  const std::size_t confirmed = std::filesystem::file_size(path / kFirstFile);
  files.append(Texts{"torn"});
  const std::string all = persist_tests::content_of(path / kFirstFile);
  for (std::size_t size = confirmed; size < all.size(); ++size) {
    std::filesystem::remove(path / "0000000000000003");
    put("head", head);
    put(kFirstFile, all.substr(0, size));
    continue_with("d");
    EXPECT_EQ(from(0), (Texts{"a", "", "ccc", "d"})) << size;
  }
}

TEST_F(JournalOnDisk, KeepsMessagesThatTheHeadDoesNotCountYet) {
  const std::string head = persist_tests::content_of(path / "head");
  files.append(Texts{"d"});
  put("head", head);
  EXPECT_EQ(from(3), Texts{"d"});
  EXPECT_EQ(from(4), Texts());
}

TEST_F(JournalOnDisk, NoticesEachChangedOrMissingByte) {
  for (const char* const name : {"head", kFirstFile}) {
    const std::string intact = persist_tests::content_of(path / name);
    for (std::size_t at = 0; at < intact.size(); ++at) {
      std::string changed = intact;
      changed[at] ^= 1;
      put(name, changed);
      EXPECT_TRUE(refuses(0, "the journal '")) << name << " " << at;
      put(name, intact.substr(0, at));
      EXPECT_TRUE(refuses(0, "damaged")) << name << " " << at;
    }
    put(name, intact);
  }
}

TEST_F(JournalOnDisk, NoticesEachMissingFile) {
  continue_with("d");
  continue_with("e");
  for (const char* const name : {"head", kFirstFile, "0000000000000003", "0000000000000004"}) {
    std::filesystem::rename(path / name, folder / "aside");
    EXPECT_TRUE(refuses(0, "is missing")) << name;
    std::filesystem::rename(folder / "aside", path / name);
  }
}

TEST_F(JournalOnDisk, RefusesAForeignJournalAndANewerFormat) {
  connectors::JournalFiles(folder / "messages" / "fedcba9876543210").open();
  std::string head = persist_tests::content_of(folder / "messages" / "fedcba9876543210" / "head");
  put("head", head);
  EXPECT_TRUE(refuses(0, "belongs to another source"));
  head[8] = 2;
  put("head", head);
  EXPECT_TRUE(refuses(0, "has the format 2, which is too new"));
}

TEST_F(JournalOnDisk, RemovesTheFilesThatASnapshotHas) {
  files.append(Texts{std::string(connectors::JournalFiles::kSegmentBytes, 'x')});
  files.append(Texts{"e"});
  files.release(3);
  EXPECT_EQ(from(0).size(), 5);
  files.release(4);
  EXPECT_EQ(from(4), Texts{"e"});
  EXPECT_TRUE(refuses(1, "no longer has the 3 messages that came next"));
  files.release(5);
  EXPECT_EQ(std::distance(std::filesystem::directory_iterator(path), {}), 1);
  files.append(Texts{"f"});
  EXPECT_EQ(from(5), Texts{"f"});
}

TEST_F(JournalOnDisk, FailsWhenItWasDeleted) {
  std::filesystem::remove_all(path);
  EXPECT_THROW(files.append(Texts{"d"}), Unavailable);
  EXPECT_THROW(files.append(Texts{"d"}), Unavailable);
}

}  // namespace
}  // namespace penstock
