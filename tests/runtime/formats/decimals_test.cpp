// Decimal<N> in CSV and JSON.
#include "tests/runtime/formats/formats_case.hpp"

namespace penstock::testing {
namespace {

struct Invoice {
  int id = 0;
  Decimal<2> total;
};

class DecimalRecords : public FormatsCase {};

TEST_F(DecimalRecords, InJsonKeepAllEighteenDigits) {
  for (const std::string total : {"9999999999999999.99", "-1234567890123456.78", "0.10"}) {
    const std::string json = R"({"id":1,"total":)" + total + "}";
    EXPECT_EQ(to_json(parse_json<Invoice>(json)), json);
  }
  EXPECT_EQ(parse_json<Invoice>(R"({"id":1,"total":"12.5"})").total, Decimal<2>("12.50"));
  EXPECT_EQ(parse_json<Invoice>(R"({"id":1,"total":12})").total, Decimal<2>(12));
  EXPECT_EQ(parse_json<Invoice>(R"({"id":1,"total":1.25e1})").total, Decimal<2>("12.50"));
  EXPECT_EQ(to_json(parse_json<std::vector<Decimal<2>>>("[1.5, 1234567890123456.78, 2]")),
            "[1.50,1234567890123456.78,2.00]");
}

TEST_F(DecimalRecords, InJsonFailIfADigitWouldBeLost) {
  for (const std::string total : {"1.234", "0.1000000000000000000001", "1e17", "100000000000000000", "true", "null"})
    EXPECT_THROW(parse_json<Invoice>(R"({"id":1,"total":)" + total + "}"), RecordError) << total;
}

TEST_F(DecimalRecords, InCsvAreReadAsPeopleSaveThem) {
  const Cells expected{R"({"id":1,"total":1234.50})", R"({"id":2,"total":-0.07})"};
  EXPECT_EQ(csv<Invoice>("id,total\n1,1234.5\n2,-0.07\n"), expected);
  EXPECT_EQ(csv<Invoice>("ID;Total\r\n1;1.234,50\r\n2;-0,07\r\n"), expected);
  EXPECT_EQ(csv<Invoice>("id,total\n1,\"1,234.50\"\n2,-0.070\n"), expected);
}

TEST_F(DecimalRecords, InCsvFailAloneIfADigitWouldBeLost) {
  EXPECT_THAT(csv<Invoice>("id,total\n1,1.2345\n2,3.10\n"), ElementsAre(R"({"id":2,"total":3.10})"));
  EXPECT_THAT(bad, ElementsAre(HasSubstr("'1.2345'")));
}

TEST_F(DecimalRecords, AreWrittenToCsvWithAllPlaces) {
  const Stream<Invoice> in;
  in.pipe(to_csv(path));
  in.emit({1, Decimal<2>("-5")});
  in.close();
  EXPECT_EQ(content(), "id,total\n1,-5.00\n");
}

}  // namespace
}  // namespace penstock::testing
