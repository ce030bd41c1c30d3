// expect only: cannot compare these two types of keys
#include <penstock/runtime.hpp>

struct Id {
  Id(int its_number) : number(its_number) {}  // NOLINT(google-explicit-constructor)
  auto operator<=>(const Id&) const = default;
  int number;
};

int main() { penstock::Stream<long>().look_up(penstock::Stream<Id>()).by(std::identity(), std::identity()); }
