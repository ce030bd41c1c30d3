// expect: `combine` must take two values of the type of `initial`, and return one
#include <penstock/penstock.hpp>

int main() {
  const auto add_length = [](std::size_t sum, const std::string& word) { return sum + word.size(); };
  penstock::Client().transform_reduce(std::vector<std::string>(), std::size_t{0}, add_length, std::identity());
}
