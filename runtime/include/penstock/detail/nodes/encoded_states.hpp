// Lets states_of() (key_states.hpp) read the states of a keyed node whose function runs on workers. The client keeps
// the keys and states of such a node only as encoded bytes. The node implements this interface, and StateQuery
// (detail/monitor/state_reader.hpp) calls it.
#pragma once

#include <string>

#include "absl/functional/function_ref.h"

namespace penstock::detail {

// An interface to keys and states that a node has only as bytes. The reader knows their types, so it compares the
// signatures first, and then decodes the bytes itself. A *signature* is a text that describes the encoding of a type.
class EncodedStates {
 public:
  // Returns whether the keys and the states have these signatures.
  virtual bool has_types(const std::string& key, const std::string& state) const = 0;
  // These two functions need the lock of StateAccess. state_of() returns null for an unknown key.
  virtual const std::string* state_of(const std::string& key) const = 0;
  virtual void each_state(absl::FunctionRef<void(const std::string& key, const std::string& state)> visit) const = 0;

 protected:
  ~EncodedStates() = default;
};

}  // namespace penstock::detail
