#include "worker/values/input_assembler.hpp"

#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "cluster.pb.h"

namespace penstock::worker {
namespace {

using proto_values::Bytes;

absl::Status check(const v1::KeptInputs& kept, std::size_t input_bytes) {
  std::uint64_t last = 0;
  for (const v1::KeptInput& value : kept.inputs()) {
    if (value.at() < last || value.at() > input_bytes) {
      return absl::InvalidArgumentError("the position of a stored value lies outside of the input");
    }
    last = value.at();
  }
  return absl::OkStatus();
}

Bytes splice(const absl::Cord& input, const v1::KeptInputs& kept, const std::vector<Bytes>& values) {
  std::size_t bytes = input.size();
  for (const Bytes& value : values) bytes += value.view.size();
  auto whole = std::make_shared<std::string>();
  whole->reserve(bytes);
  std::size_t done = 0;  // the position in the input
  const auto add_until = [&](std::size_t end) {
    const absl::Cord part = input.Subcord(done, end - done);
    for (const absl::string_view chunk : part.Chunks()) {
      whole->append(chunk.data(), chunk.size());
    }
    done = end;
  };
  for (std::size_t i = 0; i < values.size(); ++i) {
    add_until(kept.inputs(static_cast<int>(i)).at());
    whole->append(values[i].view);
  }
  add_until(input.size());
  const std::string_view view = *whole;
  return Bytes{view, std::move(whole)};
}

}  // namespace

absl::StatusOr<TaskInput> InputAssembler::assemble(const absl::Cord& input, const absl::Cord& kept,
                                                   std::vector<std::uint32_t>& lost) {
  v1::KeptInputs locations;
  if (!locations.ParseFromString(std::string(kept))) {
    return absl::InvalidArgumentError("the locations of the input's stored values cannot be read");
  }
  if (absl::Status status = check(locations, input.size()); !status.ok()) return status;
  std::vector<Bytes> values;
  std::set<std::string> out_of_reach;  // workers; after one failure, their other values are not tried
  absl::Status failed;
  for (int i = 0; i < locations.inputs_size(); ++i) {
    const v1::KeptValue& location = locations.inputs(i).value();
    absl::StatusOr<Bytes> value = out_of_reach.contains(location.worker()) ? failed : read(location);
    if (value.ok()) {
      values.push_back(*std::move(value));
      continue;
    }
    lost.push_back(static_cast<std::uint32_t>(i));
    if (absl::IsUnavailable(value.status())) out_of_reach.insert(location.worker());
    failed.Update(value.status());
  }
  if (!failed.ok()) return failed;
  if (!input.empty() || values.size() != 1) return TaskInput(splice(input, locations, values), std::nullopt);
  const v1::KeptValue& location = locations.inputs(0).value();
  const bool of_client = location.worker().empty() && location.has_memory();
  return TaskInput(std::move(values.front()),
                   of_client ? std::optional(proto_values::location_of(location.memory())) : std::nullopt);
}

absl::StatusOr<Bytes> InputAssembler::read(const v1::KeptValue& value) {
  if (value.worker() != worker_) return reader_.read(value);
  const ValueStore::Value own = own_->find({TaskId{value.task()}, value.attempt()});
  if (!own || ((needs_names_ || !value.name().empty()) && own->name() != value.name()))
    return absl::NotFoundError(absl::StrCat("worker ", worker_, " no longer has the value"));
  if (own->size() != value.size()) {
    return absl::DataLossError(absl::StrCat("a value of worker ", worker_, " does not have the announced size"));
  }
  return own->bytes();
}

}  // namespace penstock::worker
