// fork() copies only the calling thread. The child has no threads that run its loops or read its connections. These
// functions tell the child what it cannot use.
#pragma once

#include <cstdint>

namespace penstock::detail {

// Returns increasing numbers for threads, and for objects that depend on other threads. Never 0.
std::uint64_t next_thread_number();
// The number of the calling thread.
std::uint64_t this_thread_number();

// Returns the kernel's id of the calling thread, as gettid() does since glibc 2.30. Signal handlers may call it.
int kernel_thread_id();

// Calls fork() in a process with one thread. The child continues the program, so it does not count as a forked child.
int fork_as_same_program();

// Whether this process was made by fork().
bool in_forked_child();

// Whether the thread with this number exists only in the parent. False for 0.
bool stayed_in_parent(std::uint64_t thread);

// Leaks an object whose destructor would wait for threads of the parent.
void never_free(const void* object);

// gRPC does not work in a child whose parent has used it, and the child would corrupt the parent's connections. Call
// begin_cluster() before the first use of gRPC. It and check_cluster() throw Error in such a child.
void begin_cluster();
void check_cluster();
bool cluster_stayed_in_parent();

}  // namespace penstock::detail
