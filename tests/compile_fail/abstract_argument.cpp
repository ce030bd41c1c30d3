// expect: an abstract class cannot be sent through a reference
#include <penstock/penstock.hpp>

struct Shape {
  virtual ~Shape() = default;
  virtual double area() const = 0;
};

void measure(const penstock::Client& client, const Shape& shape) {
  client.submit([](const Shape& given) { return given.area(); }, shape);
}
