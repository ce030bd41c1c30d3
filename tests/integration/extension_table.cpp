// A static library that the extension links after Penstock, so its initialiser runs after that of Penstock.
#include "extension_table.hpp"

#include <vector>

namespace {
const std::vector<int> kFactors{
    2};  // NOLINT(bugprone-throwing-static-initialization,cert-err58-cpp): the test needs it
}

int factor_from_table() { return kFactors.empty() ? 0 : kFactors.front(); }
