// expect: this class has further members besides its container
#include <penstock/task.hpp>

struct Grid : std::vector<double> {
  int rows = 0;
};

int main() {
  std::string out;
  penstock::encode(Grid(), out);
}
