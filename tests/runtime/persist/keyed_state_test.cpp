// Tests the container in which nodes keep their keys, alone and in a node that snapshots save.
#include "penstock/detail/state/keyed_state.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "penstock/own_node.hpp"
#include "tests/runtime/persist/sharded_job.hpp"

// A key that counts how often it is encoded.
struct TalliedKey {
  static inline int encoded = 0;
  auto operator<=>(const TalliedKey&) const = default;
  int number = 0;
};
template <>
struct penstock::Codec<TalliedKey> {
  static void encode(const TalliedKey& key, std::string& out) {
    ++TalliedKey::encoded;
    penstock::encode(key.number, out);
  }
  static bool decode(Decoder& in, TalliedKey& key) { return in.read(key.number); }
  static std::string signature() { return "TalliedKey"; }
};

namespace penstock::persist_tests {
namespace {

using detail::KeyedState;
using SumsByKey = std::map<std::int64_t, std::int64_t>;

// Adds up the values of each key, and emits nothing. The value 0 erases the key.
class KeySums : public Operator<KeySums, Parcel, Parcel> {
 public:
  explicit KeySums(const NodeContext& context) : Operator(context, "key_sums") {}

  void receive(const Parcel& parcel, Delivery& /*delivery*/) {
    auto& row = sums_.emplace(parcel.key);
    row.change() += parcel.value;
    if (parcel.value == 0) sums_.erase(row);
  }

  void saves(SavedState& saved) override {
    const auto keys = saved.keys<std::int64_t>();
    const auto sums = saved.type<std::int64_t>();
    const auto write = [&](const std::int64_t& sum) {
      sums.write(sum);
      ++written;
    };
    sums_.saves(saved, keys, write, [&](std::int64_t key) { sums_.emplace(key, sums.read()); });
  }

  SumsByKey all() const {
    SumsByKey sums;
    for (const auto& [key, row] : sums_) sums[key] = *row;
    return sums;
  }

  int written = 0;

 private:
  KeyedState<std::int64_t, std::int64_t> sums_;
};

KeySums& attach_key_sums(const Parcels& parcels) {
  auto& node = parcels.attach<KeySums>();
  parcels.handle(node).named("sums");
  return node;
}

// Its private member hides it from hash tables, so a KeyMap of it is a std::map.
class OpaqueKey {
 public:
  explicit OpaqueKey(int number) : number_(number) {}
  bool operator<(const OpaqueKey& other) const { return number_ < other.number_; }

 private:
  int number_;
};

template <class K>
void check_rows_of_keys(const K& first, const K& second) {
  KeyedState<K, std::string> state;
  auto& row = state.emplace(first, "one");
  state.emplace(second).change() = "two";
  state.prefetch(first);
  state.prefetch_entry(first);
  EXPECT_EQ(&state.emplace(first, "other"), &row);
  EXPECT_EQ(*row, "one");
  EXPECT_EQ(&row.key(), &state.find(first)->first);

  state.erase(row);
  EXPECT_FALSE(state.contains(first));
  EXPECT_EQ(*state.begin()->second, "two");
  state.erase(state.find(second));
  EXPECT_TRUE(state.empty());
}

struct KeyedStates : PersistCase {};

TEST_F(KeyedStates, FindAndEraseTheRowsOfAnyTypeOfKey) {
  check_rows_of_keys<std::string>("a", "b");
  check_rows_of_keys(std::pair(1, 0.5), std::pair(1, 1.5));
  check_rows_of_keys(OpaqueKey(1), OpaqueKey(2));
}

TEST_F(KeyedStates, GiveAllRowsAwayWithoutMovingThem) {
  KeyedState<int, int> state;
  const auto& row = state.emplace(1, 10);
  const auto taken = state.take_all();
  EXPECT_TRUE(state.empty());
  EXPECT_EQ(*state.emplace(1, 20), 20);
  EXPECT_EQ(&taken.find(1)->second, &row);
  EXPECT_EQ(*row, 10);
}

TEST_F(KeyedStates, HaveRowsThatAListCanOrder) {
  using Row = detail::ListedRow<int, int>;
  KeyedState<int, int, Row> state;
  detail::LinkedList<Row> list;
  for (int key = 0; key < 5; ++key) list.push_back(state.emplace(key, key % 2));
  list.move_to_back(state.emplace(0));
  list.erase(state.emplace(2));
  list.sort([](const detail::ListLinks& a, const detail::ListLinks& b) {
    return *static_cast<const Row&>(a) < *static_cast<const Row&>(b);
  });
  std::vector<int> keys;
  for (const Row* row = list.first(); row != nullptr; row = detail::LinkedList<Row>::after(row))
    keys.push_back(row->key());
  EXPECT_EQ(keys, (std::vector{4, 0, 1, 3}));
}

TEST_F(KeyedStates, OfUniqueWithoutALimitSaveARepeatedKeyOnlyOnce) {
  std::vector<int> passed;
  for (const int run : {0, 1}) {
    const Stream<int> numbers;
    numbers.unique([](int number) { return TalliedKey{number}; }).named("seen").sink([&](int n) {
      passed.push_back(n);
    });
    const Persistence state = numbers.persist("state.db", {.every = 1h});
    for (const int number : {1, 2 + run}) numbers.emit(number);
    state.save();
    TalliedKey::encoded = 0;
    for (const int number : {2, 1}) numbers.emit(number);
    state.save();
    EXPECT_EQ(TalliedKey::encoded, 0);
  }
  EXPECT_EQ(passed, (std::vector{1, 2, 3}));
}

TEST_F(KeyedStates, SaveOnlyChangedRowsAndForgetErasedOnes) {
  {
    const Parcels parcels;
    const KeySums& node = attach_key_sums(parcels);
    const Persistence state = parcels.persist("state.db", {.every = 1h});
    for (const std::int64_t key : {1, 2, 3}) parcels.emit(parcel_at(0, key, 10));
    state.save();
    EXPECT_EQ(node.written, 3);
    parcels.emit(parcel_at(0, 1, 5));
    parcels.emit(parcel_at(0, 2, 0));
    state.save();
    EXPECT_EQ(node.written, 4);
  }
  const Parcels parcels;
  const KeySums& node = attach_key_sums(parcels);
  parcels.persist("state.db");
  EXPECT_EQ(node.all(), (SumsByKey{{1, 15}, {3, 10}}));
}

TEST_F(KeyedStates, RefuseASnapshotOfRowsThatCameBeforePersist) {
  const Parcels parcels;
  attach_key_sums(parcels);
  parcels.emit(parcel_at(0, 1));
  EXPECT_THAT(refusal_of([&] { parcels.persist("state.db"); }), ::testing::HasSubstr("has got elements already"));
}

TEST_F(KeyedStates, LoadOnlyTheKeysOfTheirNewShard) {
  ParcelInput input{.is_finite = false};
  SumsByKey expected;
  for (std::int64_t key = 0; key < 20; ++key) {
    input.entries.push_back({static_cast<std::size_t>(key % 6), parcel_at(key, key, key + 1)});
    expected[key] = key + 1;
  }
  std::vector<const KeySums*> nodes;
  ShardedJob job(2, [&](ShardCopy& copy) {
    KeySums& node = attach_key_sums(exchanged_parcels(copy.read(input)));
    copy.write(copy.sources.front().handle(node));
    nodes.push_back(&node);
  });
  job.start_all();
  job.advance(400ms);
  job.server.reshard("", {"job", 3});
  for (int round = 0; !job.replace_shards(); ++round) {
    ASSERT_LT(round, 200);
    job.advance(25ms);
  }

  nodes.clear();
  job.start_all();
  ASSERT_EQ(nodes.size(), 3U);
  SumsByKey loaded;
  for (std::size_t shard = 0; shard < nodes.size(); ++shard) {
    for (const auto& [key, sum] : nodes[shard]->all()) {
      EXPECT_EQ(detail::shard_of_hash(detail::stable_hash(key), nodes.size()), shard);
      loaded[key] += sum;
    }
  }
  EXPECT_EQ(loaded, expected);
}

}  // namespace
}  // namespace penstock::persist_tests
