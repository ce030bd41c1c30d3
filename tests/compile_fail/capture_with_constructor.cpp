// expect: wrap the function in penstock::trusted()
#include <penstock/task.hpp>

struct Point {
  Point() : x(0) {}
  double x;
};

int main() {
  const Point point;
  penstock::detail::map_stage<int>([point](int x) { return x + point.x; });
}
