// Reads the settings of a configuration file, whose lines have the form `name = value`. The file may contain the secret
// token, so the errors name lines and options, but never repeat a value.
#include "proto/config_file.hpp"

#include <algorithm>
#include <istream>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "penstock/detail/utf8.hpp"

namespace penstock::proto_command_line {
namespace {

constexpr std::size_t kShortestSetting = 3;  // shorter lines, such as the Ctrl-Z at the end of a file, are ignored
// The name of an option consists of these characters.
constexpr absl::string_view kNameLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_";

// Converts UTF-16 to UTF-8. `bytes` begin with a byte order mark.
absl::StatusOr<std::string> from_utf16(absl::string_view bytes) {
  const absl::Status broken = absl::InvalidArgumentError("the file is not valid UTF-16. Save it as UTF-8");
  if (bytes.size() % 2 != 0) return broken;
  const std::size_t high = bytes[0] == '\xFE' ? 0 : 1;
  const auto unit = [&](std::size_t at) -> char32_t {
    return static_cast<unsigned char>(bytes[at + high]) << 8 | static_cast<unsigned char>(bytes[at + 1 - high]);
  };
  std::string text;
  for (std::size_t at = 0; at < bytes.size(); at += 2) {
    char32_t code = unit(at);
    // A surrogate pair: two units, each with 10 bits of one character.
    if (code >= 0xD800 && code <= 0xDFFF) {
      at += 2;
      if (code >= 0xDC00 || at == bytes.size() || (unit(at) & 0xFC00) != 0xDC00) return broken;
      code = 0x10000 + ((code & 0x3FF) << 10 | (unit(at) & 0x3FF));
    }
    detail::append_utf8(text, code);
  }
  return text;
}

// Returns the lines as UTF-8, without their line ends, byte order marks and surrounding spaces.
absl::StatusOr<std::vector<std::string>> read_lines(std::istream& input) {
  std::string text(kMaxConfigBytes + 1, '\0');
  input.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (input.bad()) return absl::InvalidArgumentError("the file cannot be read");
  text.resize(static_cast<std::size_t>(input.gcount()));
  if (text.size() > kMaxConfigBytes) {
    return absl::InvalidArgumentError(absl::StrCat("the file has more than ", kMaxConfigBytes, " bytes"));
  }
  if (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF")) {
    auto decoded = from_utf16(text);
    if (!decoded.ok()) return decoded.status();
    text = *std::move(decoded);
  }
  if (absl::StrContains(text, '\0')) {
    return absl::InvalidArgumentError(
        "the file has zero bytes in it, as UTF-16 without a byte order mark does. Save it as UTF-8");
  }
  absl::StrReplaceAll({{"\r\n", "\n"}, {"\r", "\n"}}, &text);
  std::vector<std::string> lines;
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    absl::ConsumePrefix(&line, "\xEF\xBB\xBF");  // on any line, because `cat` may have joined several files
    lines.emplace_back(absl::StripAsciiWhitespace(line));
  }
  return lines;
}

bool has_no_setting(absl::string_view line) {
  return line.size() < kShortestSetting || line[0] == '#' || line[0] == ';' ||
         absl::EqualsIgnoreCase(line, "[default]") || absl::EqualsIgnoreCase(line, "[[default]]");
}

// Returns the name in its usual form. For example, `"--Max_Tasks"` becomes max-tasks.
std::string option_name(absl::string_view written) {
  written = absl::StripAsciiWhitespace(written);
  if (written.size() > 1 && written.front() == written.back() && (written[0] == '"' || written[0] == '\'')) {
    written = written.substr(1, written.size() - 2);
  }
  absl::ConsumePrefix(&written, "--");
  return absl::StrReplaceAll(absl::AsciiStrToLower(written), {{"_", "-"}});
}

// Explains why the line sets no known option. The line may be a token that stands alone, so this repeats its first word
// only if that is clearly a name.
std::string why_unknown(absl::string_view line, const KnownOptions& options) {
  if (line[0] == '[' && line.back() == ']') return "the file cannot have sections. Remove this line";
  const absl::string_view word = line.substr(0, line.find_first_not_of(kNameLetters));
  if (options.contains(option_name(word))) {
    return absl::StrCat("the line that begins with ", word, " must have the form `name = value`");
  }
  const absl::string_view rest = line.substr(word.size());
  if (!word.empty() && !absl::StartsWith(rest, "=") && absl::StartsWith(absl::StripAsciiWhitespace(rest), "=")) {
    return absl::StrCat("unknown option ", word);
  }
  return "unknown option, or no `=`. Write `name = value`, with a name from --help, such as `token`";
}

// Finds a secret whose line was joined to another one. As a part of that line's value, it could appear in an error.
bool sets_a_secret(absl::string_view value, const KnownOptions& options) {
  const std::string packed = absl::StrReplaceAll(absl::AsciiStrToLower(value), {{" ", ""}, {"\t", ""}});
  return std::any_of(options.begin(), options.end(), [&](const auto& option) {
    return option.second.kind == Kind::kSecret && absl::StrContains(packed, option.first + "=");
  });
}

// Turns the lines of one file into settings, and stops at the first error. Only a list in brackets may span several
// lines.
class ConfigReader {
 public:
  ConfigReader(std::vector<std::string> lines, const KnownOptions& options)
      : lines_(std::move(lines)), options_(options) {}

  absl::StatusOr<std::vector<Setting>> read() && {
    while (next_ < lines_.size()) {
      const std::size_t number = next_ + 1;
      if (const absl::Status status = read_setting(lines_[next_++]); !status.ok()) {
        return absl::InvalidArgumentError(absl::StrCat("line ", number, ": ", status.message()));
      }
    }
    return std::move(settings_);
  }

 private:
  // Adds the setting of one line to settings_. For a list in brackets, it also consumes the further lines.
  absl::Status read_setting(absl::string_view line) {
    if (has_no_setting(line)) return absl::OkStatus();
    const std::size_t end = std::min(line.find_first_of("=#"), line.size());
    const auto option = options_.find(option_name(line.substr(0, end)));
    if (option == options_.end()) return absl::InvalidArgumentError(why_unknown(line, options_));
    const auto& [name, known] = *option;
    const auto wrong = [&option](absl::string_view why) {
      return absl::InvalidArgumentError(absl::StrCat(option->first, " ", why));
    };

    // A name alone turns a flag on.
    const bool has_value = end < line.size() && line[end] == '=';
    std::string text(has_value ? absl::StripAsciiWhitespace(line.substr(end + 1)) : "true");
    if (known.kind != Kind::kSecret && !complete_list(text)) return wrong("has a [ without a ]");
    // An option repeats if the previous setting has the same name. Only a list may do that, and its values are joined.
    const bool repeats = std::exchange(previous_, name) == name;
    if (known.is_overridden) return absl::OkStatus();
    if (!has_value && known.kind != Kind::kFlag) return wrong("has no value. Write `name = value`");
    if (repeats && known.kind != Kind::kList) return wrong("is set twice");
    // A text without spaces, such as a URL, may contain "token=" without being two joined lines.
    const bool is_plain_text = known.kind == Kind::kText && text.find_first_of(" \t\\") == std::string::npos;
    if (known.kind != Kind::kSecret && !is_plain_text && sets_a_secret(unquoted_part(text), options_)) {
      return wrong("is followed by another option. Write each option on its own line, or put the value in quotes");
    }
    auto values = read_values(text, known.kind);
    if (!values.ok()) return wrong(values.status().message());
    if (values->empty()) return absl::OkStatus();
    if (!repeats || settings_.empty() || settings_.back().name != name) settings_.push_back({name, {}});
    settings_.back().values.insert(settings_.back().values.end(), values->begin(), values->end());
    return absl::OkStatus();
  }

  // Appends the further lines of a list in brackets. Returns false if the list does not end.
  bool complete_list(std::string& text) {
    if (!text.starts_with('[') || absl::StrContains(unquoted_part(text), ']')) return true;
    text = std::string(without_comment(text));
    while (next_ < lines_.size()) {
      absl::StrAppend(&text, without_comment(lines_[next_++]));
      if (text.ends_with(']')) return true;
    }
    return false;
  }

  const std::vector<std::string> lines_;
  const KnownOptions& options_;
  std::size_t next_ = 0;
  std::string previous_;  // the name in the previous setting
  std::vector<Setting> settings_;
};

}  // namespace

absl::StatusOr<std::vector<Setting>> read_config(std::istream& input, const KnownOptions& options) {
  auto lines = read_lines(input);
  if (!lines.ok()) return lines.status();
  return ConfigReader(*std::move(lines), options).read();
}

}  // namespace penstock::proto_command_line
