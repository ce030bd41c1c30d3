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
  for (const char* text : {"1,2,3", "1.23.45", "1_000", "--1", "1e", ".", "0x10", "1,5.5"}) {
    EXPECT_EQ(real({text}), "is not a number") << text;
  }
  EXPECT_EQ(real({"0,123"}), "0.123");
  EXPECT_EQ(real({"NaN"}), "NaN");
  EXPECT_EQ(real({"1e999"}), "is out of the range of its member");
  EXPECT_EQ(whole({"9007199254740993.0"}), "9007199254740993");
  EXPECT_EQ(whole({"9223372036854775808"}), "is out of the range of its member");
  EXPECT_EQ(whole({"1.5"}), "is not a whole number");
}

TEST_F(Spellings, OfLongIntegersMustHaveAllDigits) {
  for (const char* text : {"4.00638E+12", "4,00638E+12", "-1.23457e11", "4E+12", "(4.00638E+12)", "4.00638E+12 "}) {
    EXPECT_THAT(whole({text}), HasSubstr("is rounded")) << text;
    EXPECT_THAT(first_of<std::optional<std::uint64_t>>({text}), HasSubstr("is rounded")) << text;
  }
  EXPECT_EQ(whole({"4.006381333931E+12"}), "4006381333931");
  EXPECT_EQ(whole({"0E+12"}), "0");
  EXPECT_THAT(whole({"LINE12"}), HasSubstr("is not a number"));
  EXPECT_EQ(whole({"1.5E+10"}), "15000000000");
  EXPECT_EQ(real({"4.00638E+12"}), "4006380000000");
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
  for (const char separator : {'\t', '|'}) {
    EXPECT_THAT(first_of<double>({"1.250", "980"}, {}, separator), ambiguous);
    EXPECT_EQ(first_of<double>({"1.250", "0.5"}, {}, separator), "1.25");
    EXPECT_EQ(first_of<double>({"1.250"}, {.decimal = '.'}, separator), "1.25");
    EXPECT_EQ(first_of<double>({"1.250"}, {.decimal = ','}, separator), "1250");
  }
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
  for (const char* text : {"2026-02-30", "2026-13-01", "2026-03-04 24:00", "2026-03-04 10:20 CET", "2026-03", "10:20",
                           "2026-03-04x", "13/13/2026", "Mar  3 10:20:30"}) {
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

TEST_F(Spellings, OfAColumnDecideBeforeThoseOfOthers) {
  EXPECT_THAT(csv<TwoReals>("a;b\n3,50;48.137\n4,00;48.1372\n"),
              ElementsAre(R"({"a":3.5,"b":48.137})", R"({"a":4,"b":48.1372})"));
  EXPECT_THAT(csv<TwoReals>("a\tb\n3.5\t1.250\n4\t2,5\n"), ElementsAre(R"({"a":3.5,"b":1250})", R"({"a":4,"b":2.5})"));
  EXPECT_THAT(csv<TwoReals>("a;b\n3,50;48.137\n4;0\n"), ElementsAre(R"({"a":4,"b":0})"));
  EXPECT_THAT(csv<TwoReals>("a;b\n3,50;1,200\n"), ElementsAre(R"({"a":3.5,"b":1.2})"));
  EXPECT_THAT(csv<TwoReals>("a,b\n3.5,\"1,200\"\n"), ElementsAre(R"({"a":3.5,"b":1200})"));
  EXPECT_THAT(csv<TwoReals>("a;b\n3,50;48.137\n"), IsEmpty());
  EXPECT_THAT(bad, ElementsAre(HasSubstr("'48.137' is ambiguous")));
  EXPECT_THAT(read(from_csv<TwoReals>(path, {{"b", &TwoReals::b, {.decimal = '.'}}}, {.loop = loop})),
              ElementsAre(R"({"a":3.5,"b":48.137})"));
}

struct TwoDays {
  std::chrono::sys_days a;
  std::chrono::sys_days b;
};

TEST_F(Spellings, OfDatesMayDifferBetweenColumns) {
  EXPECT_EQ(csv<TwoDays>("a,b\n25/11/2026,03/04/2026\n25/11/2026,03/25/2026\n").at(0),
            R"({"a":"2026-11-25","b":"2026-03-04"})");
  EXPECT_EQ(csv<TwoDays>("a,b\n25/11/2026,03/04/2026\n").at(0), R"({"a":"2026-11-25","b":"2026-04-03"})");
  const std::string joined = "a,b\n12/25/2026,2026-01-01\na,b\n03/04/2026,2026-01-01\n";
  EXPECT_THAT(csv<TwoDays>(joined).at(1), HasSubstr("2026-03-04"));
  EXPECT_THAT(csv<TwoDays>(joined + "25/04/2026,2026-01-01\n").at(1), HasSubstr("2026-04-03"));
  folder.write("file", "a,b\n1772619630,20260305\n");
  EXPECT_THAT(
      read(from_csv<TwoDays>(path, {{"b", &TwoDays::b, {.time_format = "%Y%m%d"}}}, {.time_unit = 1s, .loop = loop})),
      ElementsAre(R"({"a":"2026-03-04","b":"2026-03-05"})"));
}

TEST_F(Spellings, OfIntegersHaveThousandsUnlessTheFileSuggestsFractions) {
  EXPECT_EQ(whole({"12,426"}), "12426");
  EXPECT_EQ(whole({"1,000", "1.5"}), "1000");
  EXPECT_EQ(first_of<int>({"1.000", "12.426"}, {}, ';'), "1000");
  EXPECT_EQ(first_of<int>({"-12,426"}, {}, '\t'), "-12426");
  for (const char separator : {',', '\t'})
    EXPECT_THAT(first_of<int>({"12.426"}, {}, separator), HasSubstr("is ambiguous"));
  EXPECT_THAT(first_of<int>({"12,426"}, {}, ';'), HasSubstr("is ambiguous"));
  EXPECT_THAT(first_of<int>({"12.426", "0.512"}, {}, ';'), HasSubstr("is ambiguous"));
}

TEST_F(Spellings, OfAmountsHaveOneCurrencyOrListedUnits) {
  for (const char* text : {"-$1,234.50", "$-1,234.50", "($1,234.50)", "-1.234,50 €", "£ 1234.5-", "(1234.5)\u00A0€"})
    EXPECT_EQ(real({text}), "-1234.5") << text;
  EXPECT_EQ(real({"$5", "€6", "7", "$8"}), "5");
  EXPECT_THAT(bad, ElementsAre(HasSubstr("'€6' has another currency than earlier cells of its column")));
  for (const char* text : {"12.5%", "12,5 kg", "EUR 12.5"}) {
    EXPECT_THAT(real({text}), HasSubstr("add that to the option units")) << text;
    EXPECT_EQ(real({text}, {.units = {"g", "%", "kg", "EUR"}}), "12.5") << text;
  }
}

TEST_F(Spellings, WithAShortYearNeedASignOfItsPlace) {
  const auto day = [this](const Cells& cells, const FromCsvOptions& options = {}) {
    return first_of<std::chrono::sys_days>(cells, options);
  };
  for (const Cells& cells : std::vector<Cells>{{"17/06/09"},
                                               {"17/06/09", "17/06/20"},
                                               {"17/12/31", "18/01/01"},
                                               {"17/12/01", "18/01/01", "19/01/01"},
                                               {"26/01/01", "25/12/01", "25/11/01"},
                                               {"26-03-04"},
                                               {"26.03.01", "26.03.02"},
                                               {"31.12.23", "31.12.24"},
                                               {"99/06/09"}}) {
    EXPECT_THAT(day(cells), HasSubstr("is ambiguous, because the year may come first. Set the option date_order"))
        << cells[0];
    EXPECT_THAT(records, IsEmpty());
  }
  EXPECT_EQ(day({"17/06/09", "20/06/09"}), "2009-06-17");
  EXPECT_EQ(day({"15/11/25", "15/12/25", "15/01/26"}), "2025-11-15");
  logged.clear();
  EXPECT_EQ(day({"01.11.25", "01.12.25", "01.01.26"}), "2025-11-01");
  EXPECT_EQ(logged, "");
  EXPECT_EQ(day({"31.12.23", "31.12.24"}, {.date_order = DateOrder::kDayFirst}), "2023-12-31");
  EXPECT_EQ(day({"26.03.01", "26.03.02"}, {.date_order = DateOrder::kYearFirst}), "2026-03-01");
  EXPECT_EQ(day({"03/06/09", "17/06/85"}), "2009-06-03");
  EXPECT_EQ(day({"06/03/09", "06/17/09"}), "2009-06-03");
  EXPECT_EQ(day({"17.06.09", "17.06.85", "17.06.20"}), "2009-06-17");
  EXPECT_EQ(day({"17-06-09"}, {.date_order = DateOrder::kDayFirst}), "2009-06-17");
  EXPECT_EQ(time({"17/06/09 20:10:40"}, {.date_order = DateOrder::kYearFirst}), "2017-06-09T20:10:40Z");
}

TEST_F(Spellings, InATimeFormatApplyEveryField) {
  const auto as = [this](const std::string& format, const std::string& text, const std::string& zone = "") {
    return time({text}, {.time_format = format, .time_zone = zone});
  };
  EXPECT_EQ(as("%Y-%j %H:%M:%S.%f", "2026-063 10:20:30.25"), "2026-03-04T10:20:30.250Z");
  EXPECT_EQ(as("%j/%y", "366/24"), "2024-12-31T00:00:00Z");
  EXPECT_EQ(as("%Y %U %w", "2026 09 3"), "2026-03-04T00:00:00Z");
  EXPECT_EQ(as("%Y%m%d %H:%M %p", "20260304 01:20 PM"), "2026-03-04T13:20:00Z");
  EXPECT_EQ(as("%-d.%-m.%Y 100%%", "4.3.2026 100%"), "2026-03-04T00:00:00Z");
  EXPECT_EQ(as("%F %T %p", "2026-03-04 03:20:00 PM"), "2026-03-04T15:20:00Z");
  EXPECT_EQ(as("%F %R %Z", "2026-03-04 10:20 +03", "Europe/Istanbul"), "2026-03-04T07:20:00Z");
  for (const char* format : {"%Y-%M-%d %H:%M", "%F %I:%M", "%Y-%U"}) EXPECT_THROW(as(format, ""), Error) << format;
  EXPECT_EQ(as("%s", "1772619630", "Europe/Berlin"), "2026-03-04T10:20:30Z");
  EXPECT_EQ(as("%a %b %d %T %Z %Y", "Wed Mar 04 10:20:00 UTC 2026", "Europe/Berlin"), "2026-03-04T10:20:00Z");
  EXPECT_EQ(as("%F %R (%Z)", "2026-03-04 10:20 (EST)", "America/New_York"), "2026-03-04T15:20:00Z");
  EXPECT_EQ(as("%F %R %Z", "2026-10-25 02:30 CEST", "Europe/Berlin"), "2026-10-25T00:30:00Z");
  EXPECT_EQ(as("%F %R %Z", "2026-10-25 02:30 CET", "Europe/Berlin"), "2026-10-25T01:30:00Z");
  EXPECT_EQ(as("%F %R %z %Z", "2026-03-04 10:20 -0500 EST"), "2026-03-04T15:20:00Z");
  EXPECT_THAT(as("%F %R %Z", "2026-03-04 10:20 EST"), HasSubstr("Set the option time_zone"));
  EXPECT_THAT(as("%s", "1772619630000"), HasSubstr("a year after 9999"));
  for (const auto& [format, text] :
       {std::pair("%d/%m/%Y", "04/03/26"), {"%F", "26-03-04"}, {"%Y-%j", "2026-366"}, {"%F", "infinite-future"}})
    EXPECT_THAT(as(format, text), HasSubstr("does not match the option time_format")) << text;
  EXPECT_EQ(first_of<std::chrono::sys_days>({"2026-03-04 00:30+01:00"}, {.time_format = "%F %R%Ez"}), "2026-03-04");
  EXPECT_EQ(logged, "");
  EXPECT_EQ(as("%b %d", "Mar 04"), "1970-03-04T00:00:00Z");
  EXPECT_THAT(logged, HasSubstr("time_format has no year"));
}

TEST_F(Spellings, OfTimesInAnotherUnitAreNoticed) {
  EXPECT_THAT(time({"1772619630000"}, {.time_unit = 1s}), HasSubstr("Set the option time_unit to its unit"));
  EXPECT_EQ(time({"5000"}, {.time_unit = 1ms}), "1970-01-01T00:00:05Z");
  EXPECT_EQ(logged, "");
  const auto larger = HasSubstr("is in January 1970, so it probably has a larger unit");
  EXPECT_THAT(time({"1772619630"}, {.time_unit = 1ms}), larger);
  EXPECT_EQ(time({"20536"}, {.time_unit = 1ms}), "1970-01-01T00:00:20.536Z");
  using Day = OneColumn<std::chrono::sys_days>;
  const auto day_in = [](const std::string& number, Duration unit) {
    return to_json(parse_json_with<Day>("{\"value\":" + number + "}", {.time_unit = unit}).value);
  };
  EXPECT_THAT([&] { day_in("20536", 1ms); }, ::testing::ThrowsMessage<Error>(larger));
  EXPECT_EQ(day_in("20536", 24h), "\"2026-03-24\"");
  EXPECT_EQ(day_in("0", 1ms), "\"1970-01-01\"");
}

TEST_F(Spellings, OfATimeThatAReadHasCutCauseNoWarning) {
  std::string rows;
  for (int row = 0; row < 20'000; ++row) rows += "1772619630000\n";
  for (std::string start = "value\n"; start.size() < 20; start += '\n') {
    csv<OneColumn<std::chrono::sys_time<std::chrono::milliseconds>>>(start + rows, {.time_unit = 1ms});
    EXPECT_EQ(records.size(), 20'000U);
  }
  EXPECT_EQ(logged, "");
}

enum class Payment : std::int8_t { kUnknown = -1, kNone, kPartlyPaid, kPaid = 100 };
enum PlainColour { red, dark_green };

TEST_F(Spellings, OfEnumsAreNumbersOrNames) {
  for (const char* text : {"1", "kPartlyPaid", "partly paid", "PARTLY_PAID"})
    EXPECT_EQ(first_of<Payment>({text}), "1") << text;
  EXPECT_EQ(first_of<Payment>({"unknown"}), "-1");
  EXPECT_EQ(first_of<PlainColour>({"Dark-Green"}), "1");
  EXPECT_EQ(first_of<std::optional<Payment>>({"None"}), "0");
  EXPECT_EQ(first_of<std::optional<Payment>>({"NULL"}), "null");
  for (const char* text : {"late", "paid-"})
    EXPECT_THAT(first_of<Payment>({text}), HasSubstr("is neither a number nor the name of a value"));
  EXPECT_EQ(parse_json<Payment>(R"("paid")"), Payment::kPaid);
}

TEST_F(Spellings, OfBool) {
  for (const char* text : {"true", "TRUE", "Yes", "1"}) EXPECT_EQ(first_of<bool>({text}), "true");
  for (const char* text : {"False", "no", "0"}) EXPECT_EQ(first_of<bool>({text}), "false");
  EXPECT_EQ(first_of<bool>({"2"}), "is neither true nor false");
}

}  // namespace
}  // namespace penstock::testing
