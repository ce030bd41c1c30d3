// expect: an abstract class cannot be sent through a reference
#include <penstock/penstock.hpp>

struct Shape {
  virtual ~Shape() = default;
  virtual double area() const = 0;
};

void measure(const penstock::DistributedStream<int>& numbers, const Shape& shape) {
  numbers.map([](int x, const Shape& given) { return x * given.area(); }, shape);
}
