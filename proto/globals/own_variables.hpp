// A worker within another program keeps that program's variables. This decides whether they can stand for those of a client.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>

#include "proto/globals/baseline.hpp"
#include "proto/globals/installer.hpp"

namespace penstock::proto_globals {

// The caller must serialise the calls.
class OwnVariables {
 public:
  // Returns whether a task of the process `client` may run with this process's value of the variable.
  bool admit(const SentVariable& sent, std::uint64_t client) {
    const Variable& variable = *sent.variable;
    const v1::GlobalVariable& message = *sent.message;
    if (message.is_initial()) {
      if (!message.is_read_only() && !is_changed(variable)) left_to_tasks_.insert(&variable);
      return true;
    }
    if (!message.addresses().empty()) return admit_with_addresses(sent, client);
    if (message.is_assigned()) return true;
    const std::shared_ptr<const v1::GlobalBlock> value = value_of(message);
    return value && variable.is_constructed() && has_value(variable.address, *value);
  }

  // A function of run_on_all() is about to run, and may give the variable the value of its client.
  void leave_to_set_up(const Variable& variable) {
    left_to_tasks_.erase(&variable);
    last_uses_.erase(&variable);
  }

 private:
  struct Use {
    std::uint64_t client = 0;
    std::uint64_t version = 0;
  };

  static bool is_changed(const Variable& variable) {
    const Baseline* const baseline = variable.baseline;
    return variable.is_constructed() && baseline != nullptr && !baseline->is_current(variable);
  }

  // A value with addresses, such as a map, cannot be compared. So this process must have prepared its own, and the
  // client must keep to one value.
  bool admit_with_addresses(const SentVariable& sent, std::uint64_t client) {
    if (sent.message->outdates_set_up() || left_to_tasks_.contains(sent.variable) || !is_changed(*sent.variable))
      return false;
    const Use use{client, sent.message->version()};
    Use& last = last_uses_.try_emplace(sent.variable, use).first->second;
    if (last.client != client) last = use;
    return last.version == use.version;
  }

  // A task could write these variables before anybody had prepared them, so a change does not show that they are prepared.
  std::set<const Variable*> left_to_tasks_;
  std::map<const Variable*, Use> last_uses_;
};

}  // namespace penstock::proto_globals
