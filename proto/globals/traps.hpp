// A variable can contain addresses of the client, or numbers that look like them. They arrive unchanged, and the worker keeps these
// addresses unmapped. So a number stays right, and a task that follows a pointer faults at an address that names the variable.
#pragma once

#include <functional>
#include <string>

#include "globals.pb.h"

namespace penstock::proto_globals {

// Sets the function that fails the running tasks with a text. It is called on the thread that has faulted, which then
// sleeps until the process ends. Call this once, before set_traps().
void on_trap(std::function<void(std::string refusal)> refuse);

// Returns false if this process uses one of the addresses itself. Call it on one thread at a time.
bool set_traps(const v1::GlobalVariable& variable);

}  // namespace penstock::proto_globals
