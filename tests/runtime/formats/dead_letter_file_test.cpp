#include <memory>

#include "tests/runtime/formats/formats_case.hpp"

namespace penstock::testing {
namespace {

struct Parcel {
  int weight = 0;
  std::shared_ptr<int> handle;
};
struct WithUnion {
  int id;
  union {
    int whole;
    float real;
  };
};
struct WithBits {
  int flag : 1;
};

class DeadLetterFile : public FormatsCase {
 protected:
  template <class T>
  void fail(const T& element, const ErrorPolicy& policy) {
    const Stream<T> source;
    source.sink([](const T&) { throw std::runtime_error("too \"heavy\""); }).named("scale").on_error(policy);
    source.emit(element);
  }

  // Returns the lines without their times.
  Cells letters() const {
    Cells lines;
    std::ifstream in(folder / "bad");
    for (std::string line; std::getline(in, line);) {
      struct Timed {
        std::chrono::sys_seconds time;
      };
      EXPECT_LT(std::chrono::abs(std::chrono::system_clock::now() - parse_json<Timed>(line).time), 1h);
      lines.push_back(line.substr(line.find(',') + 1));
    }
    return lines;
  }
};

TEST_F(DeadLetterFile, WritesElementsOfAnyType) {
  const ErrorPolicy aside = dead_letter_file(folder / "bad");
  fail(Parcel{7, nullptr}, aside);
  fail(WithUnion{}, aside);
  fail(WithBits{}, dead_letter_file(folder / "bad"));
  const std::string start = R"("node":"scale","message":"too \"heavy\"","element":)";
  EXPECT_THAT(letters(), ElementsAre(start + R"({"weight":7,"handle":"<std::shared_ptr<int>>"}})",
                                     start + R"("<penstock::testing::WithUnion>"})",
                                     start + R"("<penstock::testing::WithBits>"})"));
}

TEST_F(DeadLetterFile, KeepsTheBytesOfTextsThatAreNotUtf8) {
  struct Message {
    std::optional<std::string> key;
    std::string value;
    std::vector<std::pair<std::string, std::string>> headers;
  };
  const std::string avro = std::string(4, '\0') + "\x2a\xff";
  fail(Message{"\xfe", avro, {{"a", "b"}, {"c", "\x80"}}}, dead_letter_file(folder / "bad"));
  const Stream<std::string> values;
  values.map([](const std::string& value) { return parse_json<std::vector<int>>(value); })
      .on_error(dead_letter_file(folder / "bad"));
  values.emit(avro);
  const Cells lines = letters();
  ASSERT_EQ(lines.size(), 2U);
  EXPECT_TRUE(lines[0].ends_with(
      R"("base64":{"element.key":"/g==","element.value":"AAAAACr/","element.headers[1][1]":"gA=="}})"))
      << lines[0];
  EXPECT_TRUE(lines[1].ends_with(R"("base64":{"element":"AAAAACr/"}})")) << lines[1];
  EXPECT_NE(lines[1].find("framing of a schema registry: a zero byte, and the id of the schema 42"), std::string::npos)
      << lines[1];
}

TEST_F(DeadLetterFile, WritesWhereABadRecordIs) {
  folder.write("bad", "old\n");
  folder.write("file", "id,item,unit_price\nx,tea,1\n");
  EXPECT_EQ(run(from_csv<Order>(path, {.loop = loop}).on_error(dead_letter_file(folder / "bad", {.truncate = true}))),
            0);
  EXPECT_THAT(letters(), ElementsAre(R"("node":"from_csv","message":"from_csv(')" + path +
                                     R"('): line 2, column 'id': 'x' is not a number","file":")" + path +
                                     R"(","line":2,"column":"id","element":"x,tea,1"})"));
}

TEST_F(DeadLetterFile, LosesNothingIfItCannotWrite) {
  EXPECT_THROW(dead_letter_file(folder / "no/folder"), Error);
  EXPECT_THROW(fail(Parcel{}, dead_letter_file("/dev/full")), Unavailable);
}

}  // namespace
}  // namespace penstock::testing
