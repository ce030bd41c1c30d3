// expect only: a struct in it must have no spans, references or const views
#include <penstock/runtime.hpp>

struct Key {
  std::span<const char> name;
  bool operator<(const Key& other) const { return name.size() < other.name.size(); }
};

int main() {
  penstock::Stream<std::string>().unique([](const std::string& text) { return Key{text}; });
}
