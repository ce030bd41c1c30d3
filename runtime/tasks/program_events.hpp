// Tells the code that sends global variables (proto/globals) what the program does with functions and results. All functions are
// thread-safe.
#pragma once

#include <cstddef>
#include <vector>

namespace penstock::detail {

// Notes that a pointer to this function is encoded as a value, so that any task with such an argument may call it.
void note_sent_function(const void* code);
std::vector<const void*> sent_functions();
std::size_t count_sent_functions();

// The program calls note_wait() before it waits for results. That calls the observer, and passes on its exceptions.
void observe_waits(void (*observer)());
void note_wait();

}  // namespace penstock::detail
