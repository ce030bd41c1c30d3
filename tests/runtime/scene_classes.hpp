// Classes as an existing program has them, each with the line that lets it travel.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "penstock/codec.hpp"

namespace penstock::scene {

class Point {
 public:
  Point(double x, double y) : parts_{x, y} {}
  double sum() const { return parts_[0] + parts_[1]; }

 private:
  double parts_[2];  // NOLINT(modernize-avoid-c-arrays)
  PENSTOCK_CLASS(Point, parts_);
};

struct Paint {
  std::string name;
};

class Shape {
 public:
  virtual ~Shape() = default;
  virtual double size() const = 0;
};

class Painted : public Shape {
  PENSTOCK_CLASS(Painted, paint_);

 public:
  explicit Painted(std::shared_ptr<const Paint> paint) : paint_(std::move(paint)) {}
  const Paint* paint() const { return paint_.get(); }

 private:
  std::shared_ptr<const Paint> paint_;
};

class Ball final : public Painted {
 public:
  Ball(Point centre, int radius, std::shared_ptr<const Paint> paint)
      : Painted(std::move(paint)), centre_(centre), radius_(radius) {}
  double size() const override { return centre_.sum() + radius_; }

 private:
  Point centre_;
  const int radius_;
  PENSTOCK_CLASS(Ball, centre_, radius_);
};

struct Dot : Shape {
  double size() const override { return 1; }
  PENSTOCK_CLASS(Dot);
};

struct Group : Shape, std::enable_shared_from_this<Group> {
  double size() const override {
    double sum = 0;
    for (const auto& part : parts) sum += part->size();
    return sum;
  }
  std::vector<std::shared_ptr<Shape>> parts;
  PENSTOCK_CLASS(Group, parts);
};

// Its size is 21. It has one ball twice, and both balls share their paint.
inline std::shared_ptr<Group> example() {
  const auto red = std::make_shared<const Paint>(Paint{"red"});
  const auto ball = std::make_shared<Ball>(Point(1, 2), 3, red);
  auto group = std::make_shared<Group>();
  group->parts = {ball, std::make_shared<Ball>(Point(2, 2), 4, red), ball, std::make_shared<Dot>()};
  return group;
}

}  // namespace penstock::scene
