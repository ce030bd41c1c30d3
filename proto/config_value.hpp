// Reads the text after the `=` in a line of a configuration file: it removes quotes and the comment, and splits lists.
// For example, `["a.so", "b.so"]  # tasks` has the values a.so and b.so. The rules depend on the Kind of the option.
// They are strictest for a secret, which must never be shortened unnoticed. config_file.hpp handles the lines and the
// names, and calls these functions.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace penstock::proto_command_line {

enum class Kind : std::uint8_t {
  kFlag,
  kWord,  // a number, a number with a unit, or one of a few words
  kText,
  kList,
  kSecret,  // is refused if a part of it could be lost
};

// Returns the values of a list, or the one value of another kind. An error continues a sentence that begins with the
// option's name, and contains no part of `text`.
absl::StatusOr<std::vector<std::string>> read_values(absl::string_view text, Kind kind);

// Returns the text before the first # that is not between quotes.
absl::string_view without_comment(absl::string_view text);

// Returns the text before the comment, without the parts that are between quotes.
std::string unquoted_part(absl::string_view text);

}  // namespace penstock::proto_command_line
