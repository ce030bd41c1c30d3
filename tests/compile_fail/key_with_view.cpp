// expect only: a struct in it must have no views or references
#include <penstock/runtime.hpp>

struct Key {
  std::string_view name;
  auto operator<=>(const Key&) const = default;
};

int main() {
  penstock::Stream<std::string>().unique([](const std::string& text) { return Key{text}; });
}
