// Collects the tokens of many elements, such as those of a window, without memory for each element where that is possible.
#pragma once

#include "penstock/token.hpp"

namespace penstock::detail {

// Makes `all` hold `token` too, as Token::join() would. But a source that commits in order, such as Kafka, needs only the
// earliest token of each partition (runtime/graph/tokens/token_run.hpp), so later ones are left out. Without
// `keeps_inputs`, so are tokens that only keep an input alive (viewed_input.hpp). It runs no callback of the program.
void add_token(Token& all, const Token& token, bool keeps_inputs = true);

}  // namespace penstock::detail
