#include "tests/runtime/file_support.hpp"
#include "tests/runtime/formats/formats_case.hpp"

namespace penstock::testing {
namespace {

using FromCsv = FormatsCase;

const Cells kOrders{R"({"id":1,"item":"thé","unit_price":2.5})", R"({"id":2,"item":"a, \"b\"","unit_price":null})"};

TEST_F(FromCsv, GivesTheSameRecordsHoweverTheFileWasSaved) {
  const std::vector<std::string> files{
      "id,item,unit_price\n1,thé,2.5\n2,\"a, \"\"b\"\"\",\n",
      "\xEF\xBB\xBFid,item,unit_price\r\n1,thé,2.5\r\n2,\"a, \"\"b\"\"\",",
      "id,item,unit_price\r1,thé,2.5\r\r2,\"a, \"\"b\"\"\"\r",
      "id\titem\tunit_price\r\n1\tthé\t2,5\r\n2\ta, \"b\"\t\r\n",
      "Unit Price;ITEM;note; Id \n2,5;thé;x;1\n;;;\n  \nN/A;a, \"b\";;2\n",
      "Orders of \"May,,\n,,\n# Source: shop\nid,item,unit_price,\n1, thé , 2.5,\n2, \"a, \"\"b\"\"\" ,,,\n",
      "\"id\",\"item\",\"unit_price\"\n\"1\",\"thé\",\"2.5\"\n\"\",\"\",\"\"\n\"2\",\"a, \"\"b\"\"\",\"\"\n",
      "sep=:\nid:item:unit_price\n1:thé:2.5\nid:item:unit_price\n2:a, \"b\":\n",
      "id|item|unit-price\n1.0|thé|25E-1\n+2|a, \"b\"|\n"};
  for (const std::string& file : files) {
    EXPECT_EQ(csv(file), kOrders) << file;
    EXPECT_THAT(bad, IsEmpty()) << file;
  }
}

TEST_F(FromCsv, GivesTheSameRecordsIfTheFileGrowsByteByByte) {
  const std::string text = "Title\r\nid;item;unit_price\r\n1;thé;2,5\r\n7;\"x\r\ny\";z\r\n2;\"a, \"\"b\"\"\";\r\n";
  folder.write("file", "");
  const auto source = from_csv<Order>(path, {.tail = true, .loop = loop});
  watch(source);
  source.start();
  for (const char byte : text) {
    folder.append("file", {&byte, 1});
    loop.advance(100ms);
  }
  source.close();
  EXPECT_EQ(records, kOrders);
  EXPECT_THAT(
      bad,
      ElementsAre(
          "line 4, column 'unit_price': 'z' is not a number. If it means no value, add it to the option null_marks"));
}

TEST_F(FromCsv, FailsABadRowAlone) {
  const Cells good =
      csv("id,item,unit_price\nx,a,1\n1,\"two\nlines\",1\n,a,1\n2\n3,a,1,9\n4,\"open,1\n5,a,1\n6,\"a\"b,1\n99999999999,"
          "a,1\n7,\"end");
  EXPECT_THAT(good,
              ElementsAre(R"({"id":1,"item":"two\nlines","unit_price":1})", R"({"id":5,"item":"a","unit_price":1})"));
  const std::string advice = ". If the file has no quoting, set the option quote to '\\0'";
  EXPECT_THAT(
      bad, ElementsAre("line 2, column 'id': 'x' is not a number",
                       "line 5, column 'id': the cell is empty. To allow that, make the member a std::optional",
                       "line 6: it has 1 cell instead of 3: '2'", "line 7: it has 4 cells instead of 3: '3,a,1,9'",
                       "line 8: a quote is not closed" + advice + ": '4,\"open,1'",
                       "line 10: text follows the closing quote of a cell. Write a quote in a cell as \"\"" + advice +
                           ": '6,\"a\"b,1'",
                       "line 11, column 'id': '99999999999' is out of the range of its member",
                       "line 12: a quote is not closed" + advice + ": '7,\"end'"));
  EXPECT_EQ(texts.front(), "x,a,1");
}

TEST_F(FromCsv, RaisesARecordErrorByDefault) {
  folder.write("file", "id,item\n\x1B[2J,a\n");
  const auto source = from_csv<Order>(path, {.loop = loop});
  source.start();
  try {
    source.drain();
    ADD_FAILURE();
  } catch (const RecordError& error) {
    EXPECT_EQ(error.what(), "from_csv('" + path + "'): line 2, column 'id': '\\u001b[2J' is not a number");
    EXPECT_EQ(std::tuple(error.file(), error.line(), error.column(), error.record()),
              std::tuple(path, 2U, "id", "\x1B[2J,a"));
  }
  EXPECT_THAT(logged, HasSubstr("no column for the optional 'unit_price'"));
}

TEST_F(FromCsv, LimitsTheSizeOfARecord) {
  std::string text = "id,item\n1,\"open\n";
  for (int row = 0; row < 50; ++row) text += "2,a\n";
  EXPECT_EQ(csv(text + "3," + std::string(200'000, 'x') + "\n4,a\nx,a\n", {.max_record_bytes = 100}).size(), 51U);
  ASSERT_EQ(bad.size(), 3U);
  EXPECT_THAT(bad[0],
              HasSubstr("line 2: the row has more than max_record_bytes (100) bytes, or a quote is not closed"));
  EXPECT_THAT(bad[1], HasSubstr("line 53: the row has more"));
  EXPECT_THAT(bad[2], HasSubstr("line 55, column 'id'"));
}

TEST_F(FromCsv, RaisesOneErrorForAMissingColumnWhateverThePolicy) {
  EXPECT_THAT(csv("Report\nid;name;unit price\n1;tea;2\n2;rice;3\n"),
              ElementsAre("the file has no column 'item'. Its columns are 'id', 'name', 'unit price'. Rename the "
                          "member, make it a std::optional, or give from_csv() a list of columns"));
  EXPECT_THAT(csv("1,tea,2\n").at(0), HasSubstr("no column 'id', 'item'. Its columns are '1', 'tea', '2'. Give "
                                                "from_csv() a list of columns, or set the option header"));
  EXPECT_THAT(csv("id,Item,ITEM\n").at(0), HasSubstr("several columns for the member 'item'"));
  EXPECT_THAT(csv("PK\x03\x04....").at(0), HasSubstr("an Excel workbook"));
  EXPECT_THAT(read(from_csv<Order>(folder / "none", {.loop = loop})).at(0), HasSubstr("No such file or directory"));
  EXPECT_THAT(bad, IsEmpty());
  EXPECT_THAT(csv(""), IsEmpty());
  EXPECT_THAT(csv("id,item"), IsEmpty());
}

TEST_F(FromCsv, TakesOtherNamesFromAList) {
  folder.write("file", "Nr.;item;Betrag (EUR);GRÖSSE\n7;tea;1.234,50;x\n");
  EXPECT_THAT(read(from_csv<Order>(path, {{"Betrag (EUR)", &Order::unit_price}, {"Nr.", &Order::id}}, {.loop = loop})),
              ElementsAre(R"({"id":7,"item":"tea","unit_price":1234.5})"));
  EXPECT_THAT(read(from_csv<Order>(path, {{"grösse", &Order::item}}, {.loop = loop})),
              ElementsAre(R"({"id":0,"item":"x","unit_price":null})"));
}

TEST_F(FromCsv, ReadsColumnsByPositionWithoutAHeader) {
  EXPECT_EQ(csv("skipped\n1;thé;2,5\n2;a, \"b\";\n", {.header = false, .skip_rows = 1}), kOrders);
}

TEST_F(FromCsv, GivesTheCellsUnchanged) {
  EXPECT_THAT(csv<Cells>("a;b\n 1,5 ;\"x\"\"\"y\n\n;\nz\n"),
              ElementsAre(R"([" 1,5 ","x\"y"])", R"(["",""])", R"(["z"])"));
  EXPECT_THAT(csv<Cells>("a,b\n", {.header = false}), ElementsAre(R"(["a","b"])"));
  EXPECT_EQ(logged, "");
  EXPECT_THAT(csv<Cells>("1,5;2\n", {.header = false}), ElementsAre(R"(["1,5","2"])"));
  EXPECT_THAT(logged, HasSubstr("several separators fit the file, and ';' is used. Set the option separator"));
}

TEST_F(FromCsv, NamesTheOptionForOtherEncodings) {
  const std::string russian = "id,item\n1,\xF7\xE0\xE9\xED\xE8\xEA\n2,tea\n";
  EXPECT_EQ(csv(russian).size(), 1U);
  EXPECT_THAT(
      bad.at(0),
      HasSubstr("line 2: it is not valid in the file's encoding, which is UTF-8 by default. Set the option encoding"));
  EXPECT_THAT(csv(russian, {.encoding = "cp1251"}).at(0), HasSubstr("чайник"));
  EXPECT_EQ(csv("id,item\n1,é\n2,\xE9\n").size(), 1U);
  EXPECT_THAT(csv("id,item\n1,\x80 caf\xE9\xA0\xBB\n"), IsEmpty());
  EXPECT_THAT(csv("id,item\n1,\x80 caf\xE9\xA0\xBB\n", {.encoding = "cp1252"}).at(0), HasSubstr("€ café\u00A0»"));
  EXPECT_THAT(csv(utf16(u"\uFEFFid\titem\r\n1\tthé\r\n"), {.encoding = "utf-16"}).at(0), HasSubstr("thé"));
}

TEST_F(FromCsv, NamesTheEncodingsOfUtf16WithoutAMark) {
  const std::string text = utf16(u"id,item\n1,tea\n");
  EXPECT_THAT(csv(text), ElementsAre(HasSubstr("encoding to the right one of \"utf-16le\"")));
  EXPECT_THAT(csv(std::string(1, '\0') + "\nid,item\n1,tea\n", {.skip_rows = 1}), ElementsAre(HasSubstr("tea")));
  EXPECT_THAT(csv(text, {.encoding = "utf-16le"}), ElementsAre(HasSubstr("tea")));
}

TEST_F(FromCsv, RefusesInvalidOptions) {
  for (const FromCsvOptions& options : std::vector<FromCsvOptions>{{.skip_rows = -1},
                                                                   {.separator = '"'},
                                                                   {.decimal = ';'},
                                                                   {.time_format = "%G-W%V-%u"},
                                                                   {.separator = ';', .quote = ';'},
                                                                   {.comment = '"'},
                                                                   {.escape = '\n'},
                                                                   {.units = {""}},
                                                                   {.encoding = "klingon"},
                                                                   {.time_zone = "Mars/Olympus"},
                                                                   {.max_record_bytes = 0}}) {
    EXPECT_THROW(from_csv<Order>(path, options), Error);
  }
}

}  // namespace
}  // namespace penstock::testing
