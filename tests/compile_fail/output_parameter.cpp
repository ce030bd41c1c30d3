// expect: this function takes an argument as a non-const reference
#include <penstock/task.hpp>

void fill(int count, std::vector<int>& out) { out.assign(count, 1); }

int main() { penstock::detail::call_input(fill, 3, std::vector<int>()); }
