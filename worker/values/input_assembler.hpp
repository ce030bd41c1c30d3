// Assembles the input of a task from the bytes that came with it and the values that workers store.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/cord.h"

#include "proto/values/shared_bytes.hpp"
#include "proto/values/value_reader.hpp"
#include "worker/plan.hpp"
#include "worker/values/value_store.hpp"

namespace penstock::worker {

// Thread-safe. Must not be destroyed on a gRPC thread.
class InputAssembler {
 public:
  // `worker` is the name of this worker, whose values are in `own`.
  InputAssembler(std::string worker, std::shared_ptr<const ValueStore> own,
                 const proto_access::Credentials& credentials)
      : worker_(std::move(worker)), own_(std::move(own)), needs_names_(credentials.uses_tls()), reader_(credentials) {}

  // `kept` is a serialised KeptInputs. Blocks while values are read. If one value is the whole input, it is not copied.
  // Errors: INVALID_ARGUMENT if `kept` is invalid. Every other error says why a value could not be read, and `lost`
  // then contains the indexes of all such values.
  absl::StatusOr<TaskInput> assemble(const absl::Cord& input, const absl::Cord& kept, std::vector<std::uint32_t>& lost);

 private:
  absl::StatusOr<proto_values::Bytes> read(const v1::KeptValue& value);

  const std::string worker_;
  const std::shared_ptr<const ValueStore> own_;
  const bool needs_names_;  // the name of a value shows that the task's client may read it
  proto_values::ValueReader reader_;
};

}  // namespace penstock::worker
