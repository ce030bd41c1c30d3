// A worker within another program keeps that program's variables. This decides whether they can stand for those of a client.
#pragma once

#include <memory>
#include <set>

#include "proto/globals/baseline.hpp"
#include "proto/globals/installer.hpp"

namespace penstock::proto_globals {

// The caller must serialise the calls.
class OwnVariables {
 public:
  // Returns whether a task may run with this process's value. `installer` knows which variables run_on_all() has set.
  bool admit(const SentVariable& sent, const Installer& installer) {
    const Variable& variable = *sent.variable;
    const v1::GlobalVariable& message = *sent.message;
    // A value with addresses, such as a map, cannot be compared. This process must then have prepared its own.
    const bool has_addresses = !message.addresses().empty();
    if (message.outdates_set_up()) return !has_addresses && !message.is_initial() && is_equal(sent);
    if (installer.is_of_set_up(variable)) return has_addresses || installer.has(sent) || is_equal(sent);
    if (message.is_initial()) {
      if (!message.is_read_only() && !is_changed(variable)) left_to_tasks_.insert(&variable);
      return true;
    }
    if (has_addresses) return !left_to_tasks_.contains(&variable) && is_changed(variable);
    return message.is_assigned() || is_equal(sent);
  }

  static bool is_equal(const SentVariable& sent) {
    const std::shared_ptr<const v1::GlobalBlock> value = value_of(*sent.message);
    if (!value) return sent.message->is_initial();
    return sent.variable->is_constructed() && has_value(sent.variable->address, *value);
  }

 private:
  static bool is_changed(const Variable& variable) {
    const Baseline* const baseline = variable.baseline;
    return variable.is_constructed() && baseline != nullptr && !baseline->is_current(variable);
  }

  // A task could write these variables before anybody had prepared them, so a change does not show that they are prepared.
  std::set<const Variable*> left_to_tasks_;
};

}  // namespace penstock::proto_globals
