// expect: this derived class inherits the list of fields of its base
#include <penstock/task.hpp>

struct Disc {
  static auto penstock_fields(auto& t) { return std::tie(t.area); }
  double area = 0;
};
struct Cylinder : Disc {
  double height = 0;
};

int main() {
  std::string out;
  penstock::encode(Cylinder(), out);
}
