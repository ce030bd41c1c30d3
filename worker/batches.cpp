#include "worker/batches.hpp"

#include <algorithm>
#include <ctime>
#include <utility>
#include <vector>

#include "penstock/detail/tasks/task_context.hpp"
#include "proto/batch.hpp"
#include "proto/failure_message.hpp"
#include "worker/values/value_store.hpp"

namespace penstock::worker {
namespace {

constexpr std::size_t kShownFailures = 8;  // of one batch, on the dashboard
constexpr std::size_t kMostCopied = 2048;  // a larger result is copied only when the batch ends

// Has a resolution of a few milliseconds, and is cheap enough to be read for each element.
Duration coarse_time() {
  timespec time{};
  clock_gettime(CLOCK_MONOTONIC_COARSE, &time);
  return std::chrono::seconds(time.tv_sec) + Duration(time.tv_nsec);
}

class BatchResults {
 public:
  explicit BatchResults(std::size_t expected_bytes) { bytes_.reserve(expected_bytes); }

  std::size_t size() const { return size_; }

  void run(const PlanFunction& one, std::string_view input, const std::string& last) {
    TaskInput single(input);
    single.spare = &spare_;
    Result result = one(single);
    if (const auto* shared = std::get_if<Kept>(&result)) result = std::string(shared->value->bytes().view);
    auto* const value = std::get_if<std::string>(&result);
    if (value == nullptr) return add(std::get<Failure>(std::move(result)));
    if (value->size() > proto_limits::kMaxValueBytes) return add(too_large_to_travel(value->size(), "", last));
    if (value->size() > kMostCopied) return add_large(std::move(*value));
    add(*value);
    spare_ = std::move(*value);
  }

  void add(std::string_view value) { add(proto_batch::Item{value}); }

  // If the worker is going to store the results, they are written straight to shared memory.
  Result take(bool may_share) {
    detail::SharedMemoryPtr memory = may_share && shown_.empty() ? detail::allocate_shared(size_) : nullptr;
    if (memory) {
      copy_to(memory->begin());
      return Kept{std::make_shared<StoredValue>(std::static_pointer_cast<proto_values::SharedBytes>(memory))};
    }
    if (!large_.empty()) {
      std::string all(size_, '\0');
      copy_to(all.data());
      bytes_ = std::move(all);
    }
    if (shown_.empty()) return std::move(bytes_);
    return PartlyFailed{std::move(bytes_), std::move(shown_)};
  }

 private:
  void add(Failure failure) {
    if (shown_.size() < kShownFailures && failure.kind != FailureKind::kInputLost) shown_.push_back(failure);
    failure.worker = detail::task_context().worker;
    failure.attempt = detail::task_context().attempt;
    v1::Failure message;
    proto_failure::encode(std::move(failure), message);
    add(proto_batch::Item{message.SerializeAsString(), true});
  }

  void add(const proto_batch::Item& item) {
    size_ += proto_batch::append_head(item, bytes_) + item.bytes.size();
    bytes_.append(item.bytes);
  }

  void add_large(std::string value) {
    size_ += proto_batch::append_head({value}, bytes_) + value.size();
    large_.emplace_back(bytes_.size(), std::move(value));
  }

  void copy_to(char* to) const {
    std::size_t done = 0;
    for (const auto& [at, value] : large_) {
      to += bytes_.copy(to, at - done, done);
      to += value.copy(to, value.size());
      done = at;
    }
    bytes_.copy(to, std::string::npos, done);
  }

  std::string bytes_;
  std::vector<std::pair<std::size_t, std::string>> large_;  // values, and where they belong in bytes_
  std::size_t size_ = 0;
  std::string spare_;
  std::vector<Failure> shown_;
};

bool is_batch(std::string_view bytes) {
  proto_batch::Reader inputs(bytes);
  for (std::string_view input; inputs.next(input);) {
  }
  return inputs.done();
}

Result run_batch(const PlanFunction& one, const BatchTerms& terms, std::string_view batch) {
  if (!is_batch(batch)) return Failure{FailureKind::kBadArguments, "", "the batch cannot be read", ""};
  const std::stop_source* const stop = detail::task_context().stop;
  const bool may_end_early = terms.longest_run > Duration{0};
  const Duration begin = coarse_time();
  BatchResults results(std::min(batch.size() + batch.size() / 4, proto_limits::kMaxInlineBytes));
  proto_batch::Reader inputs(batch);
  for (std::string_view input; inputs.next(input);) {
    if (stop != nullptr && stop->stop_requested()) {
      return Failure{FailureKind::kRefused, "", "the whole batch was cancelled", ""};
    }
    if (terms.runs && input.empty()) {
      results.add(input);  // a filter has dropped it before
    } else {
      results.run(one, input, terms.last);
    }
    if (results.size() > proto_limits::kMaxValueBytes / 2) {
      return Failure{FailureKind::kRefused, "", "the results of the batch are too large to be sent together", ""};
    }
    if (may_end_early && (results.size() > proto_limits::kBatchBytes || coarse_time() - begin > terms.longest_run))
      break;
  }
  return results.take(terms.keeps);
}

}  // namespace

PlanFunction batched(PlanFunction one, BatchTerms terms) {
  return
      [one = std::move(one), terms = std::move(terms)](const TaskInput& batch) { return run_batch(one, terms, batch); };
}

}  // namespace penstock::worker
