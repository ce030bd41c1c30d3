// The table of a node whose function runs on workers, as key_states.hpp reads it.
#pragma once

#include <string>

#include "absl/functional/function_ref.h"

namespace penstock::detail {

class EncodedStates {
 public:
  // It takes the signatures of the types.
  virtual bool has_types(const std::string& key, const std::string& state) const = 0;
  // These need the lock of StateAccess. Returns null for an unknown key.
  virtual const std::string* state_of(const std::string& key) const = 0;
  virtual void each_state(absl::FunctionRef<void(const std::string& key, const std::string& state)> visit) const = 0;

 protected:
  ~EncodedStates() = default;
};

}  // namespace penstock::detail
