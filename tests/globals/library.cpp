#include <vector>

#include "cases.hpp"

namespace {
std::vector<int> offsets;
}

int factor_of_library = 1;

void set_offset_of_library(int offset) { offsets.assign(2, offset); }

long apply_library(long input) { return input * factor_of_library + (offsets.empty() ? 0 : offsets[1]); }
