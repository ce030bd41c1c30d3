// Numbers, dates and times as people write them.
#include "tests/runtime/formats/formats_case.hpp"

namespace penstock::testing {
namespace {

template <class T>
struct OneColumn {
  T value;
};

class Spellings : public FormatsCase {
 protected:
  // Returns the value of the first cell, or the end of its message.
  template <class T>
  std::string first_of(const Cells& cells, const FromCsvOptions& options = {}, char separator = ',') {
    std::string text = std::string("value") + separator + "other\n";
    for (const std::string& cell : cells) text += '"' + cell + '"' + separator + "x\n";
    csv<OneColumn<T>>(text, options);
    if (!bad.empty() && bad[0].starts_with("line 2,")) return bad[0].substr(bad[0].find("' is", 24) + 2);
    std::string value = records.at(0).substr(9, records[0].size() - 10);
    std::erase(value, '"');
    return value;
  }
  std::string real(const Cells& cells, const FromCsvOptions& options = {}) { return first_of<double>(cells, options); }
  std::string whole(const Cells& cells) { return first_of<std::int64_t>(cells); }
  std::string time(const Cells& cells, const FromCsvOptions& options = {}) {
    return first_of<std::chrono::sys_time<std::chrono::milliseconds>>(cells, options);
  }
};

TEST_F(Spellings, OfNumbers) {
  for (const char* text : {"-1234.5", "-1234,5", "-1,234.5", "-1.234,5", "-1 234,5", "-1\u00A0234.5", "-1'234.5",
                           "\u22121234.5", "(1,234.50)", "1234.5-", "-1.2345E+03", " -1234.5 "}) {
    EXPECT_EQ(real({text}), "-1234.5") << text;
  }
  for (const char* text : {"1234567", "+1234567", "1,234,567", "1.234.567", "12,34,567", "1234567.00", "1.234567e6"}) {
    EXPECT_EQ(whole({text}), "1234567") << text;
  }
  for (const char* text : {"12 kg", "$5", "1,2,3", "1.23.45", "1_000", "--1", "1e", ".", "0x10", "1,5.5"}) {
    EXPECT_EQ(real({text}), "is not a number") << text;
  }
  EXPECT_EQ(real({"0,123"}), "0.123");
  EXPECT_EQ(real({"NaN"}), "NaN");
  EXPECT_EQ(real({"1e999"}), "is out of the range of its member");
  EXPECT_EQ(whole({"9007199254740993.0"}), "9007199254740993");
  EXPECT_EQ(whole({"9223372036854775808"}), "is out of the range of its member");
  EXPECT_EQ(whole({"1.5"}), "is not a whole number");
}

TEST_F(Spellings, OfAmbiguousNumbersAreDecidedByTheFileOrAnOption) {
  const auto ambiguous =
      HasSubstr("is ambiguous, because it may be a fraction or have a thousands separator. Set the option decimal");
  EXPECT_THAT(real({"1,234", "7"}), ambiguous);
  EXPECT_THAT(logged, HasSubstr("rows fail: '1,234' is ambiguous"));
  EXPECT_THAT(real({"1,234", "0.5", "0,5"}), ambiguous);
  EXPECT_THAT(first_of<double>({"1.234"}, {}, ';'), ambiguous);
  EXPECT_THAT(whole({"1.000"}), ambiguous);
  EXPECT_THAT(whole({"1,000", "1,2"}), ambiguous);
  EXPECT_EQ(real({"1.234"}), "1.234");
  EXPECT_EQ(logged.find("are read as fractions"), std::string::npos);
  EXPECT_EQ(first_of<double>({"1.234"}, {}, '\t'), "1.234");
  EXPECT_THAT(logged,
              HasSubstr("numbers such as 1.234 in column 'value' are read as fractions. Set the option decimal"));
  EXPECT_EQ(real({"1,234", "0.5"}), "1234");
  EXPECT_EQ(real({"1,234", "0,5"}), "1.234");
  EXPECT_EQ(real({"1.234", "0,5"}), "1234");
  EXPECT_EQ(real({"1,234"}, {.decimal = '.'}), "1234");
  EXPECT_EQ(real({"1,234"}, {.decimal = ','}), "1.234");
  EXPECT_THAT(real({"1.5"}, {.decimal = ','}), HasSubstr("the option decimal"));

  Cells far(100'000, "1,234");
  far.emplace_back("2,5");
  EXPECT_EQ(real(far), "1.234");
  EXPECT_THAT(bad, IsEmpty());
}

struct TwoReals {
  double a;
  double b;
};

TEST_F(Spellings, OfAColumnDoNotChangeAfterOneStrayComma) {
  EXPECT_THAT(csv<TwoReals>("a,b\n1.5,2.5\n1,\"3,5\"\n1,1.250\n"),
              ElementsAre(R"({"a":1.5,"b":2.5})", R"({"a":1,"b":3.5})"));
  EXPECT_THAT(bad, ElementsAre(HasSubstr("'1.250' is ambiguous")));
}

TEST_F(Spellings, OfDatesAndTimes) {
  for (const char* text : {"2026-03-04", "2026/3/4", "2026.03.04", "20260304", "4 Mar 2026", "04-MAR-26",
                           "March 4th, 2026", "Wed, 04 Mar 2026", "4.3.2026", "04. 03. 26"}) {
    EXPECT_EQ(time({text}), "2026-03-04T00:00:00Z") << text;
  }
  for (const char* text :
       {"2026-11-25T13:20:00Z", "2026-11-25 13:20", "2026-11-25 14:20:00 +0100", "2026-11-25T07:50:00-05:30",
        "25/11/2026 1:20 PM", "11/25/26, 13:20:00", "25/Nov/2026:13:20:00 +0000", "20261125T132000Z",
        "2026-11-25 13:20:00.0004 UTC", "Nov 25, 2026 3:20\u202Fpm GMT+2"}) {
    EXPECT_EQ(time({text}), "2026-11-25T13:20:00Z") << text;
  }
  for (const char* text : {"2026-02-30", "2026-13-01", "2026-03-04 24:00", "2026-03-04 10:20 CET", "26-03-04",
                           "2026-03", "10:20", "2026-03-04x", "13/13/2026", "Mar  3 10:20:30"}) {
    EXPECT_THAT(time({text}),
                HasSubstr("is not a valid date or time. For another spelling, set the option time_format"))
        << text;
  }
  EXPECT_EQ(time({"1969-12-31 23:59:59,25"}), "1969-12-31T23:59:59.250Z");
  EXPECT_EQ(time({"2026-03-04 12:05 AM"}), "2026-03-04T00:05:00Z");
  EXPECT_EQ(time({"04h05 2026 063"}, {.time_format = "%Hh%M %Y 063"}), "2026-01-01T04:05:00Z");
  EXPECT_EQ(first_of<std::chrono::year_month_day>({"2026-03-04 00:30+01:00"}), "2026-03-04");
}

TEST_F(Spellings, OfAmbiguousTimesAreDecidedByTheFileOrAnOption) {
  EXPECT_THAT(time({"03/04/2026"}),
              HasSubstr("is ambiguous, because the day or the month may come first. Set the option date_order"));
  EXPECT_EQ(time({"03/04/2026", "25/11/2026"}), "2026-04-03T00:00:00Z");
  EXPECT_EQ(time({"03/04/2026", "11/25/2026"}), "2026-03-04T00:00:00Z");
  EXPECT_EQ(time({"03/04/2026"}, {.date_order = DateOrder::kDayFirst}), "2026-04-03T00:00:00Z");
  EXPECT_THAT(time({"25/11/2026"}, {.date_order = DateOrder::kMonthFirst}), HasSubstr("is not a valid date"));
  EXPECT_THAT(time({"1700000000"}), HasSubstr("set the option time_unit"));
  EXPECT_EQ(time({"1700000000.5"}, {.time_unit = 1s}), "2023-11-14T22:13:20.500Z");
  EXPECT_EQ(time({"2026-07-01 12:00"}, {.time_zone = "Europe/Berlin"}), "2026-07-01T10:00:00Z");
  EXPECT_THAT(time({"2026-10-25 02:30"}, {.time_zone = "Europe/Berlin"}), HasSubstr("the clocks were put back"));
  EXPECT_THAT(time({"2026-10-25 02h30"}, {.time_format = "%F %Hh%M", .time_zone = "Europe/Berlin"}),
              HasSubstr("the clocks were put back"));
  EXPECT_EQ(time({"2026-10-25 04h30"}, {.time_format = "%F %Hh%M", .time_zone = "Europe/Berlin"}),
            "2026-10-25T03:30:00Z");
  EXPECT_EQ(time({"2026-10-25 02h30+0000"}, {.time_format = "%F %Hh%M%z", .time_zone = "Europe/Berlin"}),
            "2026-10-25T02:30:00Z");
}

TEST_F(Spellings, OfBool) {
  for (const char* text : {"true", "TRUE", "Yes", "1"}) EXPECT_EQ(first_of<bool>({text}), "true");
  for (const char* text : {"False", "no", "0"}) EXPECT_EQ(first_of<bool>({text}), "false");
  EXPECT_EQ(first_of<bool>({"2"}), "is neither true nor false");
}

}  // namespace
}  // namespace penstock::testing
