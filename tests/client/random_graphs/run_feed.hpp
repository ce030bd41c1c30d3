// A source that gets its items in runs of several partitions, as from_kafka() does, but in an order that is always the same.
#pragma once

#include <algorithm>
#include <cstring>
#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "runtime/graph/tokens/token_run.hpp"
#include "runtime/sources/runs/run_source.hpp"
#include "runtime/sources/text/file_parser.hpp"
#include "tests/client/random_graphs/builder.hpp"

namespace penstock::random_graphs {

// Reads the bytes of items on a worker.
class ItemParser final : public detail::FileParser {
 public:
  static std::optional<detail::FileSetup> setup_from(Decoder& /*in*/) {
    const auto parser_for = [](const std::string& /*file*/) { return std::make_unique<ItemParser>(); };
    return detail::FileSetup{.kind = "runs", .path = {}, .make_parser = {}, .parser_for = parser_for};
  }

  void append(std::string_view bytes) override { bytes_ += bytes; }
  void end() override {}
  bool next(void* element) override {
    if (progress().unused_bytes == 0) return false;
    record_line_ = read_++;
    std::memcpy(element, &bytes_[record_line_ * sizeof(Item)], sizeof(Item));
    return true;
  }
  std::uint64_t next_line() const override { return read_; }
  Progress progress() override { return {bytes_.size() - read_ * sizeof(Item), read_, 0}; }
  std::optional<Place> place() const override { return std::nullopt; }
  void resume(std::string_view /*notes*/) override {}
  std::optional<BlockStart> block_start() override { return std::nullopt; }
  void pass_over(std::uint64_t /*bytes*/, std::uint64_t /*lines*/) override {}

 private:
  std::string bytes_;
  std::uint64_t read_ = 0;
};

// Has the items and their tokens. The tokens of all partitions form one sequence, so there is one commit.
class RunFeed final : public detail::RunInput {
 public:
  RunFeed(std::vector<Item> items, unsigned seed) : items_(std::move(items)), random_(seed) {
    for (const char* name : {"a", "b", "c"}) ids_.push_back(partitions_->add(name));
  }

  // The feed must outlive the result.
  Source<Item> source(const LoopRef& loop) {
    const auto body = [this](detail::RunSource& node) { return emit_all(node); };
    const detail::CoroutineNode::Options options{.loop = loop, .finite = true, .partitions = partitions_};
    return detail::make_run_source<Item>("runs", body, options, &ItemParser::setup_from);
  }
  // Returns the number of items before the first one that is not done.
  std::size_t committed() const { return tokens_.first_unfinished(0, emitted_); }

  // It sometimes has no run although more will come.
  std::unique_ptr<detail::SourceRun> take_run(std::size_t most, bool /*is_for_block*/) override {
    if (taken_ == end_of_stretch_) {
      end_of_stretch_ = std::min(items_.size(), taken_ + 1 + random_() % (random_() % 2 == 0 ? 5 : 150));
      partition_ = ids_[random_() % ids_.size()];
      if (taken_ == items_.size() || random_() % 4 == 0) return nullptr;
    }
    const std::size_t first = std::exchange(taken_, taken_ + std::min(most, end_of_stretch_ - taken_));
    return std::make_unique<Run>(*this, first, taken_, partition_);
  }
  asio::awaitable<void> ready() override {
    if (taken_ == items_.size()) throw End();
    co_return;
  }

 private:
  struct End {};
  struct NoWatcher final : detail::TokenWatcher {
    void released(detail::TokenRank /*rank*/, bool /*is_done*/) override {}
  };

  class Run final : public detail::SourceRun {
   public:
    Run(RunFeed& feed, std::size_t first, std::size_t end, std::uint64_t partition)
        : feed_(feed), next_(first), end_(end), partition_(partition) {}

    std::size_t size() const override { return end_ - next_; }
    std::string notes() const override { return ""; }
    std::string_view bytes() const override {
      return {reinterpret_cast<const char*>(&feed_.items_[next_]), size() * sizeof(Item)};
    }
    bool is_revoked() const override { return false; }
    detail::Stamp take(void* record) override {
      *static_cast<Item*>(record) = feed_.items_[next_];
      return pass_over(1);
    }
    detail::Stamp pass_over(std::size_t records) override {
      feed_.emitted_ = next_ + records;
      return {feed_.tokens_.token(std::exchange(next_, next_ + records)), detail::kUntimed, partition_};
    }

   private:
    RunFeed& feed_;
    std::size_t next_;
    const std::size_t end_;
    const std::uint64_t partition_;
  };

  asio::awaitable<void> emit_all(detail::RunSource& node) {
    try {
      co_await node.emit_runs(*this);
    } catch (const End&) {
      co_return;
    }
  }

  const std::vector<Item> items_;
  std::mt19937 random_;
  const std::shared_ptr<detail::Partitions> partitions_ = std::make_shared<detail::Partitions>();
  std::vector<std::uint64_t> ids_;
  const detail::TokenRun tokens_{std::make_shared<NoWatcher>(), {detail::new_token_sequence(), 0}, items_.size()};
  std::size_t taken_ = 0;
  std::size_t emitted_ = 0;
  std::size_t end_of_stretch_ = 0;  // The items up to this one belong to `partition_`.
  std::uint64_t partition_ = 0;
};

}  // namespace penstock::random_graphs
