// An element crosses an exchange whole, or is refused.
#include "tests/runtime/persist/sharded_job.hpp"
#include "tests/runtime/scene_classes.hpp"

namespace penstock::persist_tests {
namespace {

struct ExchangedValues : PersistCase {
  void use(const std::function<Parcels(const Parcels&)>& steps) {
    job.program = [this, steps](ShardCopy& copy) { copy.write(steps(copy.read(input))); };
  }

  ParcelInput input;
  ShardedJob job{2, nullptr};
};

struct Shipment {
  Parcel parcel;
  std::shared_ptr<scene::Shape> shape;
};
struct Crate : std::vector<int> {
  Parcel parcel;
};

TEST_F(ExchangedValues, CarriesObjectsBehindPointers) {
  for (std::int64_t time = 0; time < 40; ++time) input.entries.push_back({0, parcel_at(time, time % 8)});
  use([](const Parcels& in) {
    return in.map([](const Parcel& parcel) {
               return Shipment{parcel, scene::example()};
             })
        .exchange([](const Shipment& each) { return each.parcel.key; })
        .named("shipments")
        .filter([](const Shipment& each) { return each.shape->size() == 21; })
        .map([](const Shipment& each) { return each.parcel; });
  });
  job.start_all();
  ASSERT_TRUE(job.advance(10s));
  EXPECT_EQ(job.rows().size(), 40U);
}

TEST_F(ExchangedValues, NamesThePartThatAnElementWouldLose) {
  const auto in_crates = [](const Parcels& in) {
    const auto crates = in.map([](const Parcel& parcel) { return Crate{{}, parcel}; });
    return crates.exchange().named("crates").map([](const Crate& crate) { return crate.parcel; });
  };
  use(in_crates);
  EXPECT_THAT(refusal_of([this] { job.start(0); }),
              ::testing::HasSubstr("cannot be encoded: this class has further members"));
}

}  // namespace
}  // namespace penstock::persist_tests
