// In CSV and JSON, members without a column get the values in the names of folders.
#include "runtime/formats/folder_columns.hpp"

#include "tests/runtime/formats/formats_case.hpp"

namespace penstock::testing {
namespace {

class NamesOfFolders : public FormatsCase {
 protected:
  // Writes the file in both formats, and expects the same result of them.
  Cells read_both(const std::string& file, const std::string& source) {
    std::filesystem::create_directories((folder / file).parent_path());
    folder.write(file, "id,other\n1,x\n\"1\",x\n");
    Cells rows = read(from_csv<Order>(stored(source), {.loop = loop}));
    folder.write(file, "{\"id\":1}\n{\"ID\":1,\"other\":2}\n");
    EXPECT_EQ(read(from_jsonl<Order>(stored(source), {.loop = loop})), rows);
    return rows;
  }
};

TEST_F(NamesOfFolders, FillTheMembersThatHaveNoColumn) {
  const std::string file = "id=x/item=old/Item=AC%2FDC/unit%20price=1.250/a";
  for (const std::string& source : Cells{file, "**/a", "id=x/item=old/*/*/a"})
    EXPECT_EQ(read_both(file, source), Cells(2, R"({"id":1,"item":"AC/DC","unit_price":1.25})"));
  EXPECT_EQ(read_both("item=/unit_price=__HIVE_DEFAULT_PARTITION__/b", "**/b"),
            Cells(2, R"({"id":1,"item":"","unit_price":null})"));
  EXPECT_EQ(read_both("item=NULL/unit_price=NULL/c", "**/c"), Cells(2, R"({"id":1,"item":"NULL","unit_price":null})"));
  EXPECT_EQ(logged, "");
}

TEST_F(NamesOfFolders, DoNotCountAboveTheDataset) {
  const std::string file = "unit_price=5/in/item=tea/more/a";
  EXPECT_EQ(read_both(file, "unit_price=5/in/**"), Cells(2, R"({"id":1,"item":"tea","unit_price":null})"));
  for (const char* source : {"unit_price=5/**", "unit_price[=]5/in/**"})
    EXPECT_EQ(read_both(file, source), Cells(2, R"({"id":1,"item":"tea","unit_price":5})"));
}

TEST_F(NamesOfFolders, StopTheSourceIfTheyDoNotFit) {
  EXPECT_THAT(read_both("item=a/unit_price=x/a", "**/a"),
              ElementsAre("column 'unit_price': 'x' in the name of its folder is not a number"));
}

TEST_F(NamesOfFolders, FillOnlyUnlistedMembersIfThereIsNoHeader) {
  std::filesystem::create_directory(folder / "item=tea");
  folder.write("item=tea/a", "1,2\n");
  EXPECT_THAT(read(from_csv<Order>(stored("*/a"), {{"id", &Order::id}, {"price", &Order::unit_price}},
                                   {.header = false, .loop = loop})),
              ElementsAre(R"({"id":1,"item":"tea","unit_price":2})"));
}

TEST_F(NamesOfFolders, DoNotTurnATitleIntoTheHeader) {
  std::filesystem::create_directory(folder / "id=1");
  for (const char* text : {"Item,Tea\nid,item\n2,green\n", "Item\r\n\r\nof today\r\nID;Item\r\n2;green\r\n"}) {
    folder.write("id=1/a", text);
    EXPECT_THAT(read(from_csv<Order>(stored("*/a"), {.loop = loop})),
                ElementsAre(R"({"id":2,"item":"green","unit_price":null})"));
  }
}

TEST_F(NamesOfFolders, NeedNotHaveTheSpellingOfTheCells) {
  const detail::Spelling spelling("", FromCsvOptions{.time_format = "%Y_%j", .time_unit = std::chrono::seconds{1}},
                                  false);
  for (const char* text : {"2026-01-02", "20260102", "2026_002", "1767312000"}) {
    std::chrono::sys_days day;
    detail::FolderValue({"day", &detail::shape_of<std::chrono::sys_days, detail::ShapeUse::kRead>, 0}, text, spelling)
        .fill(&day);
    EXPECT_EQ(to_json(day), "\"2026-01-02\"") << text;
  }
}

}  // namespace
}  // namespace penstock::testing
