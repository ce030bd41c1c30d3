// expect only: this state would outlive the elements
#include <penstock/runtime.hpp>

int main() {
  using Words = std::vector<std::span<const char>>;
  penstock::Stream<std::string>().accumulate([](Words& all, const std::string& word) { all.push_back(word); }, Words());
}
