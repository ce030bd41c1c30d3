// Implements look_up() of a distributed stream, which pairs each element with the row of a table that has its key. The
// node is the local one, and runs in the client. But once the table can no longer change, the node can broadcast it.
// Workers that read blocks of a file then look their elements up themselves, with a RowFinder, so the elements need not
// return to the client for that.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "penstock/detail/block_function.hpp"
#include "penstock/detail/folding_nodes.hpp"
#include "penstock/distributed_stream.hpp"

namespace penstock {
namespace detail {

// The BlockFunction of look_up(). It finds the row of each element in the broadcast table, which never changes.
template <class T, class Row, class Key, class K>
class [[gnu::visibility("hidden")]] RowFinder final : public BlockFunction {
  using Out = std::pair<T, std::optional<Row>>;
  using Rows = KeyMap<K, Row>;

 public:
  // Throws MissingSharedValue.
  [[gnu::cold]] static Owned<BlockFunction> make(Decoder& in) {
    auto* const made = new RowFinder();
    Owned<BlockFunction> owner(made);
    std::string name;
    if (!Sent<Key>::decode(in, made->key_) || !in.read(name)) return {};
    made->rows_ = shared_value(name, &SharedType<Rows>::tag, &decode_rows);
    return owner;
  }

  bool apply(Value& value, bool is_shared, RecordValues& results) const override {
    T& element = value.get<T>();
    const Rows& rows = *static_cast<const Rows*>(rows_.get());
    // key_as() converts the element's key to the key type of the table. It clears may_match if no row can have that
    // key.
    bool may_match = true;
    const K& key = detail::key_as<K>(key_.get(), std::as_const(element), may_match);
    const auto found = may_match ? rows.find(checked_key(key)) : rows.end();
    Out& both = is_shared ? results.add().emplace<Out>(std::as_const(element), std::nullopt)
                          : results.add().emplace<Out>(std::move(element), std::nullopt);
    if (found != rows.end()) both.second.emplace(found->second);
    return false;
  }
  void encode(const Value& result, std::string& out) const override { penstock::encode(result.get<Out>(), out); }

 private:
  [[gnu::cold]] static DecodedValue decode_rows(Decoder in) {
    auto rows = std::make_shared<Rows>();
    for (bool has_more = false; in.read(has_more) && has_more;) {
      K key{};
      Row row{};
      if (!in.read(key) || !in.read(row)) break;
      rows->try_emplace(std::move(key), std::move(row));
    }
    if (const std::string error = in.error(); !error.empty()) throw Error("a table cannot be decoded: " + error);
    return rows;
  }

  Kept<Key> key_;
  DecodedValue rows_;
};

// The local node of look_up(), with the members that encode its table for the workers.
template <class T, class Row, class Key, class RowKey, class Tombstone>
class RemoteLookUpNode final : public LookUpNode<T, Row, Key, RowKey, Tombstone>, public SentTable {
  using K = KeyOf<RowKey, Row>;

 public:
  using LookUpNode<T, Row, Key, RowKey, Tombstone>::LookUpNode;

  bool is_finished() const override { return this->has_final_table(); }

 private:
  // Each row is encoded as `true`, its key and its value, and `false` ends the table. A table cannot be sent if it is
  // too large, or if a row still has its token. Tombstones, which mark deleted rows, are left out.
  [[gnu::cold]] bool encode_table(std::string& function, std::string& rows) const override {
    constexpr bool kTravels =
        Sent<Key>::can_travel() && is_self_contained<K>() && is_self_contained<Row>() && kCopyable<T>;
    if constexpr (kTravels) {
      encode_code(reinterpret_cast<const void*>(&RowFinder<T, Row, Key, K>::make), function);
      Sent<Key>::encode(this->key_of_element(), function);
      for (const auto& [key, entry] : this->latest_rows().by_key()) {
        if (entry->token || rows.size() > kMostBytes) return false;
        if (entry->choice.is_tombstone()) continue;
        penstock::encode(true, rows);
        penstock::encode(key, rows);
        penstock::encode(entry->row, rows);
      }
      penstock::encode(false, rows);
    }
    return kTravels;
  }
};

}  // namespace detail

// The result of look_up(). It is not a node yet: by() creates one.
template <class T, class Row>
class DistributedLookUp {
 public:
  DistributedLookUp(const DistributedStream<T>& elements, const Stream<Row>& table, const LookUpOptions& options)
      : elements_(elements), local_(elements.in_client(), table, options) {}

  // Pairs elements with the rows that have equal keys. See nodes/look_up.hpp.
  template <class Key = detail::OverloadedFunctionNeedsALambda, class RowKey = detail::OverloadedFunctionNeedsALambda,
            class Tombstone = std::nullptr_t>
  DistributedStream<std::pair<T, std::optional<Row>>> by(Key key_of_element, RowKey key_of_row,
                                                         Tombstone is_tombstone = {}) const {
    return elements_.continued(local_.template add<detail::RemoteLookUpNode>(
        {.has_table = true, .sends_table = true}, std::move(key_of_element), std::move(key_of_row),
        std::move(is_tombstone)));
  }

 private:
  DistributedStream<T> elements_;
  LookUp<T, Row> local_;
};

template <class T>
template <class Table>
auto DistributedStream<T>::look_up(const Table& table, const LookUpOptions& options) const {
  return DistributedLookUp<T, typename Table::Element>(*this, table.gather(), options);
}

}  // namespace penstock
