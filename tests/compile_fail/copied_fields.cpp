// expect: penstock_fields returns copies
#include <penstock/task.hpp>

struct Spring {
  static auto penstock_fields(auto& t) { return std::make_tuple(t.stiffness); }
  double stiffness = 0;
};

int main() {
  std::string out;
  penstock::encode(Spring(), out);
}
