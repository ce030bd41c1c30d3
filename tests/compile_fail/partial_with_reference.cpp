// expect only: this aggregate would keep views or references
#include <penstock/runtime.hpp>

struct Newest {
  struct Part {
    std::span<const char> letters;
  };
  static Part of(const std::string& text) { return {text}; }
  static Part combine(Part /*older*/, Part newer) { return newer; }
  static std::size_t result(Part all) { return all.letters.size(); }
};

int main() { penstock::Stream<std::string>().window(2).aggregate(Newest()); }
