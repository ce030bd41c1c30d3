// Converting the bytes of a text file to UTF-8.
#include "runtime/sources/text/text_converter.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "runtime/sources/text/file_parser.hpp"

namespace penstock::detail {
namespace {

using std::string_literals::operator""s;
using ::testing::HasSubstr;
using ::testing::ThrowsMessage;

// Checks every size of chunks.
void expect_converted(const std::string& encoding, const std::string& bytes, const std::string& expected) {
  for (std::size_t chunk = 1; chunk <= bytes.size(); ++chunk) {
    TextConverter converter("test", encoding);
    std::string text;
    for (std::size_t at = 0; at < bytes.size(); at += chunk)
      text += converter.convert(std::string_view(bytes).substr(at, chunk));
    text += converter.finish();
    EXPECT_EQ(text, expected) << "in chunks of " << chunk;
  }
}

TEST(TextConverter, RemovesOnlyTheFirstByteOrderMark) {
  expect_converted("", "\xEF\xBB\xBFx\n\xEF\xBB\xBFy", "x\n\xEF\xBB\xBFy");
  expect_converted("", "\xEF\xBB\xBF", "");
  expect_converted("utf-16", "\xFF\xFE", "");
  expect_converted("utf-16le", "\xFF\xFEx\0"s, "x");
}

TEST(TextConverter, ConvertsTheEncodingThatIsNamed) {
  const std::string text = "xé€😀Ċ\n";  // One byte of Ċ is that of \n.
  expect_converted("utf-16", "\xFF\xFEx\0\xE9\0\xAC\x20\x3D\xD8\0\xDE\x0A\x01\n\0"s, text);
  expect_converted("UTF-16", "\xFE\xFF\0x\0\xE9\x20\xAC\xD8\x3D\xDE\0\x01\x0A\0\n"s, text);
  expect_converted("utf-32", "\xFF\xFE\0\0x\0\0\0\0\xF6\x01\0"s, "x😀");
  expect_converted("windows-1250", "Wroc\xB3" + "aw"s, "Wrocław");
  expect_converted("latin-1", "caf\xE9", "café");
  expect_converted("shift_jis", "\x93\x8C\x8B\x9E", "東京");
}

TEST(TextConverter, KeepsInvalidCharactersInvalid) {
  expect_converted("utf-16", "\xFF\xFE\x3D\xD8x\0\0\xDEy\0"s, "\xFFx\xFFy");
  expect_converted("utf-16", "\xFF\xFEx\0y"s, "x\xFF");
}

TEST(TextConverter, LeavesOtherBytesAloneWithoutAnEncoding) {
  for (const auto& bytes : {"x"s, "\xEF\xBB"s, "\xFF"s, "caf\xE9\n"s, "x\0y\0"s, "\0\0\0\0\n"s})
    expect_converted("", bytes, bytes);
}

TEST(TextConverter, NamesTheOptionForUtf16AndRefusesAnUnknownEncoding) {
  EXPECT_THAT([] { TextConverter("test", "").convert("\xFF\xFEx"); },
              ThrowsMessage<UnreadableFile>(HasSubstr("encoding to \"utf-16\"")));
  EXPECT_THAT([] { TextConverter("test", "klingon"); }, ThrowsMessage<Error>(HasSubstr("\"klingon\" is unknown")));
}

TEST(TextConverter, DoesNotTakeUtf32ForUtf16) {
  for (const std::string& bytes : {"\xFF\xFE\0\0x\0\0\0"s, "\0\0\xFE\xFF\0\0\0x"s}) {
    EXPECT_THAT([&] { TextConverter("test", "").convert(bytes); },
                ThrowsMessage<UnreadableFile>(HasSubstr("encoding to \"utf-32\"")));
    expect_converted("utf-32", bytes, "x");
  }
}

TEST(TextConverter, HoldsNoCompleteLineBack) {
  EXPECT_EQ(TextConverter("test", "").convert("\n"), "\n");
  EXPECT_EQ(TextConverter("test", "utf-16").convert("\xFF\xFE\n\0"s), "\n");
}

}  // namespace
}  // namespace penstock::detail
