// Class hierarchies, pointers to functions and random engines travel to workers and back.
#include <random>
#include <stdexcept>

#include "tests/client/local_cluster_case.hpp"
#include "tests/runtime/scene_classes.hpp"

namespace penstock::scene {
namespace {

using ShapePtr = std::shared_ptr<Shape>;
using Formula = double (*)(double);

struct ValuesOnWorkers : LocalClusterCase {};

double doubled(double x) { return 2 * x; }

TEST_F(ValuesOnWorkers, AHierarchyIsAnArgumentAResultAndABroadcast) {
  const ShapePtr shape = example();
  EXPECT_EQ(client.submit([](const ShapePtr& given) { return given; }, shape).get()->size(), 21);
  EXPECT_EQ(client.submit([](const ShapePtr& given) { return given->size(); }, client.broadcast(shape)).get(), 21);
  const auto sizes =
      scattered.map([](int x, const ShapePtr& given) { return x * given->size(); }, shape).gather().sink_to_vector();
  emit(2, 2);
  source.drain();
  EXPECT_EQ(sizes.values(), std::vector{42.0});
}

TEST_F(ValuesOnWorkers, ArgumentsShareTheirObjectsAroundTheResultOfAnotherTask) {
  const ShapePtr shape = example();
  const auto other = client.submit([] { return ShapePtr(std::make_shared<Dot>()); });
  const auto compare = [](const ShapePtr& a, const ShapePtr& b, const ShapePtr& c) { return a == c && b->size() == 1; };
  EXPECT_TRUE(client.submit(compare, shape, other, shape).get());
}

TEST_F(ValuesOnWorkers, AFunctionCanTakeAUniquePointerByValue) {
  const auto append = [](std::vector<std::unique_ptr<int>> all, std::unique_ptr<int> last) {
    all.push_back(std::move(last));
    return *all.front();
  };
  EXPECT_EQ(client.submit(append, std::vector<std::unique_ptr<int>>(), std::make_unique<int>(7)).get(), 7);
}

TEST_F(ValuesOnWorkers, AClassNeedsNoDefaultConstructor) {
  const auto moved = [](const Point& point, const Point& step) { return Point(point.sum(), step.sum()); };
  EXPECT_EQ(client.submit(moved, Point(1, 2), client.broadcast(Point(3, 4))).get().sum(), 10);
  const auto points =
      scattered.map([](int x) { return Point(x, x); }).map(moved, Point(1, 0)).gather().sink_to_vector();
  emit(2, 2);
  source.drain();
  EXPECT_EQ(points.values().at(0).sum(), 5);
}

TEST_F(ValuesOnWorkers, FunctionsAndEnginesAreValues) {
  EXPECT_EQ(client.submit([](Formula formula) { return formula(4); }, doubled).get(), 8);
  EXPECT_EQ(client.submit([] { return &doubled; }).get(), &doubled);
  std::mt19937 engine(5);
  const auto drawn = client.submit([](std::mt19937 own) { return own(); }, engine);
  EXPECT_EQ(drawn.get(), engine());
}

struct Renderer {
  ShapePtr shape;
};

TEST_F(ValuesOnWorkers, AnObjectOfAWorkerCanBeMadeOfAHierarchy) {
  const auto size_of = [](const Renderer& renderer) { return renderer.shape->size(); };
  EXPECT_EQ(client.submit(size_of, per_worker<Renderer>(ShapePtr(example()))).get(), 21);
  struct Unlisted : Dot {};
  const auto unlisted = per_worker<Renderer>(ShapePtr(std::make_shared<Unlisted>()));
  EXPECT_EQ(unlisted->shape->size(), 1);
  EXPECT_THROW(client.submit(size_of, unlisted), std::invalid_argument);
}

struct Tariff {
  virtual ~Tariff() = default;
  virtual int operator()(int amount) const { return amount * rate; }
  int rate = 2;
  PENSTOCK_CLASS(Tariff, rate);
};
struct FreeTariff : Tariff {
  int operator()(int /*amount*/) const override { return 0; }
};

TEST_F(ValuesOnWorkers, NoCallSlicesAnObject) {
  const FreeTariff derived;
  const Tariff& base = derived;
  const auto price = [](int amount, const Tariff& tariff) { return tariff(amount); };
  EXPECT_THROW(client.submit(price, 1, base), std::invalid_argument);
  EXPECT_THROW(client.submit(base, 1), std::invalid_argument);
  EXPECT_THROW(client.broadcast(base), std::invalid_argument);
  EXPECT_THROW(client.broadcast<Tariff>(base), std::invalid_argument);
  EXPECT_THROW(client.scatter(base), std::invalid_argument);
  EXPECT_THROW(per_worker<Tariff>(base), std::invalid_argument);
  EXPECT_THROW(scattered.map(price, base), std::invalid_argument);
  EXPECT_THROW(scattered.filter(price, base), std::invalid_argument);
  EXPECT_EQ(client.submit(price, 3, client.broadcast<Tariff>(Tariff())).get(), 6);
}

}  // namespace
}  // namespace penstock::scene
