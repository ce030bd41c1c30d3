// A server of states in memory, which the shards of a simulation share. It replaces PostgreSQL while it exists.
// Its stores may be on different threads. Use its members only while none of these runs.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "penstock/error.hpp"
#include "runtime/exchange/letter.hpp"
#include "runtime/persist/copies/server.hpp"

namespace penstock::persist_tests {

class MemoryServer final : public detail::StateServer {
 public:
  static constexpr const char* kAddress = "postgresql://memory";

  struct Node {
    detail::StoredNode stored;  // without its rows
    std::map<std::uint64_t, std::pair<std::uint64_t, std::string>> rows;
  };
  struct State {
    std::uint64_t number = 0;
    std::map<std::uint64_t, Node> nodes;
    std::map<std::string, detail::MailPositions> positions;
    std::function<detail::Readiness()> readiness = [] { return detail::Readiness(); };
    std::weak_ptr<detail::DrainOrder> drain_order;  // of the copy that runs it
  };
  // The node, the sender and the target.
  using Channel = std::tuple<std::string, std::size_t, std::size_t>;

  MemoryServer() { detail::replace_state_server(this); }
  ~MemoryServer() { detail::replace_state_server(nullptr); }
  MemoryServer(const MemoryServer&) = delete;
  MemoryServer& operator=(const MemoryServer&) = delete;

  std::unique_ptr<detail::StateStore> take(detail::StateClaim claim) const override {
    const std::scoped_lock lock(self_->mutex_);
    return std::make_unique<Store>(*self_, Shard{claim.shard.value_or(next_shard), claim.shards});
  }
  std::vector<Entry> list(const std::string& /*address*/) const override { return {}; }
  detail::StoredState peek(const std::string& /*address*/, const Entry& entry,
                           std::function<bool()> /*is_cancelled*/) const override {
    return Store(*self_, entry.shard).read();
  }

  // It only makes the request. replace_shards() does the rest.
  detail::ReshardResult reshard(const std::string& /*address*/, const detail::ReshardRequest& request) const override {
    if (const std::string refusal = judge(request.shards).refusal; !refusal.empty()) throw Error(refusal);
    self_->wanted_shards = request.shards;
    for (const auto& [shard, state] : states) {
      if (const auto order = state.drain_order.lock()) order->set(wanted_shards != 0);
    }
    return {states.size(), wanted_shards != 0};
  }

  detail::ReshardVerdict judge(std::size_t shards) const {
    std::vector<detail::ShardStanding> all;
    for (const auto& [shard, state] : states) all.push_back({state.readiness(), !state.drain_order.expired()});
    const auto has_records = [](const auto& each) { return !detail::records_of({0, each.first, each.second}).empty(); };
    const auto says_left = [](const auto& each) {
      return detail::envelope_of({0, each.first, each.second})->status.has(detail::SenderStatus::kHasLeft);
    };
    for (const auto& [channel, letters] : mail) {
      const auto& [node, sender, target] = channel;
      const auto own = mail.find({node, target, target});
      const bool has_left = own != mail.end() && std::ranges::any_of(own->second, says_left);
      if (has_left ? std::ranges::any_of(letters, has_records) : !letters.empty()) all.at(target).has_mail = true;
    }
    return detail::judge_shards(all, shards);
  }

  // No store may exist. Returns the new number of shards.
  std::size_t replace_shards() {
    former_.clear();
    for (const auto& [shard, state] : states)
      former_.push_back(std::make_shared<detail::StoredState>(Store(*this, {shard, states.size()}).read()));
    states.clear();
    mail.clear();
    return std::exchange(wanted_shards, 0);
  }

  std::size_t waiting_bytes() const {
    std::size_t bytes = 0;
    for (const auto& [channel, letters] : mail) {
      for (const auto& [position, letter] : letters) bytes += letter.size();
    }
    return bytes;
  }

  std::size_t next_shard = 0;  // for take()
  // A call fails if it returns true. A commit asks twice, and the second time only its answer is lost.
  std::function<bool()> is_down = [] { return false; };
  bool refuses_pages = false;  // of evicted windows
  std::map<std::size_t, State> states;
  std::map<Channel, std::map<std::uint64_t, std::string>> mail;
  std::size_t mailed_bytes = 0;
  std::size_t wanted_shards = 0;

 private:
  void check() const {
    if (is_down()) throw Unavailable("the server is down");
  }

  class Mailbox final : public detail::Mailbox {
   public:
    Mailbox(MemoryServer& server, Shard shard) : server_(server), shard_(shard) {}

    detail::MailPositions look(const std::string& node) override {
      const std::scoped_lock lock(server_.mutex_);
      server_.check();
      detail::MailPositions all;
      for (std::size_t peer = 0; peer < shard_.count; ++peer) {
        const detail::MailPositions& its = server_.states[peer].positions[node];
        all.sent.push_back(its.sent.empty() ? 0 : its.sent[shard_.index]);
        all.taken.push_back(its.taken.empty() ? 0 : its.taken[shard_.index]);
      }
      return all;
    }

    std::vector<detail::Letter> fetch(const std::string& node, const std::vector<std::uint64_t>& from,
                                      const std::vector<std::uint64_t>& to) override {
      const std::scoped_lock lock(server_.mutex_);
      server_.check();
      std::vector<detail::Letter> found;
      for (std::size_t peer = 0; peer < from.size(); ++peer) {
        const auto& letters = server_.mail[{node, peer, std::size_t{shard_.index}}];
        for (auto next = letters.lower_bound(from[peer]); next != letters.end() && next->first < to[peer]; ++next)
          found.push_back({peer, next->first, next->second});
      }
      return found;
    }

   private:
    MemoryServer& server_;
    const Shard shard_;
  };

  class Store final : public detail::StateStore {
   public:
    Store(MemoryServer& server, Shard shard) : server_(server), shard_(shard), state_(server.states[shard.index]) {}

    detail::StoredState read_state(bool /*needs_all_rows*/) override {
      const std::scoped_lock lock(server_.mutex_);
      detail::StoredState all;
      all.number = number_ = state_.number;
      all.shard = shard_;
      all.readiness = state_.readiness();
      if (all.number == 0) all.former = server_.former_;
      for (const auto& [id, node] : state_.nodes) {
        detail::StoredNode& stored = all.nodes.emplace_back(node.stored);
        for (const auto& [key, row] : node.rows) stored.rows.add({key, row.first, row.second});
      }
      return all;
    }
    std::string fetch_page(std::uint64_t number) override {
      const std::scoped_lock lock(server_.mutex_);
      if (server_.refuses_pages) throw Unavailable("the server is down");
      const std::uint64_t id = number >> detail::kPageBits;
      const auto& rows = state_.nodes.at(id).rows;
      const std::uint64_t first = (number - detail::page_number(id, 0)) * detail::kPageSlots;
      std::string content;
      for (auto row = rows.lower_bound(first); row != rows.lower_bound(first + detail::kPageSlots); ++row)
        detail::add_page_entry(content, {row->first, row->second.first, row->second.second});
      return content;
    }
    std::shared_ptr<detail::DrainOrder> drain_order() const override {
      const std::scoped_lock lock(server_.mutex_);
      auto order = std::make_shared<detail::DrainOrder>();
      order->set(server_.wanted_shards != 0);
      state_.drain_order = order;
      return order;
    }
    std::uint64_t size() const override { return 0; }
    std::unique_ptr<detail::Mailbox> open_mailbox() override { return std::make_unique<Mailbox>(server_, shard_); }

   private:
    void check_owned() override {}

    void commit(const detail::FileHeader& header, const detail::SnapshotContent& snapshot,
                const std::vector<std::size_t>& stored) override {
      const std::scoped_lock lock(server_.mutex_);
      server_.check();
      for (const std::uint64_t id : header.dropped) state_.nodes.erase(id);
      for (const std::size_t i : stored) {
        const detail::NodeChanges& from = snapshot.nodes[i];
        Node& to = state_.nodes[header.nodes[i].id];
        to.stored = {header.nodes[i], from.position,       from.keys, from.state.bytes,
                     from.watermarks, from.recorded.bytes, {}};
        for (const detail::RowChange& row : from.rows) {
          to.rows.erase(row.key);
          if (row.turn != 0) to.rows[row.key] = {row.turn, std::string(from.value_of(row))};
        }
        if (from.mail) write_mail(*from.mail);
      }
      state_.number = number_ + 1;
      state_.readiness = readiness_;
      server_.check();
    }

    void write_mail(const detail::MailChanges& changes) {
      const std::size_t own = shard_.index;
      const detail::MailPositions before = std::exchange(state_.positions[changes.node], changes.positions);
      for (const auto& letter : changes.letters) {
        if (!before.sent.empty() && letter->position < before.sent[letter->peer]) continue;
        server_.mail[{changes.node, own, letter->peer}][letter->position] = letter->bytes;
        server_.mailed_bytes += letter->bytes.size();
      }
      for (std::size_t peer = 0; peer < shard_.count; ++peer) {
        auto& letters = server_.mail[{changes.node, peer, own}];
        letters.erase(letters.begin(), letters.lower_bound(changes.positions.taken[peer]));
      }
    }

    MemoryServer& server_;
    const Shard shard_;
    State& state_;
  };

  std::vector<std::shared_ptr<const detail::StoredState>> former_;
  std::mutex mutex_;
  MemoryServer* const self_ = this;  // the interface is const
};

}  // namespace penstock::persist_tests
