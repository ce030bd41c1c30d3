// Says what the functions of the system and of libraries do, by their mangled names.
#pragma once

#include <pthread.h>

#include <algorithm>
#include <condition_variable>
#include <initializer_list>
#include <string_view>

#include "proto/globals/memory.hpp"

namespace penstock::proto_globals {

inline constexpr std::string_view kInterceptor = "__interceptor_";

class KnownCall {
 public:
  // A program that clang has built with a sanitizer contains wrappers of the system's functions.
  explicit KnownCall(std::string_view name)
      : name_(name.substr(name.starts_with(kInterceptor) ? kInterceptor.size() : 0)) {}

  // A program may link its own allocator, whose variables must stay as they are.
  bool manages_memory() const {
    return is({"malloc", "calloc", "realloc", "free", "posix_memalign", "aligned_alloc", "memalign"}) ||
           begins({"_Znw", "_Zna", "_Zdl", "_Zda"});
  }
  // It has no effect outside of the memory, and depends neither on the working directory nor on the time zone or the locale.
  bool is_pure() const {
    if (has({"8penstock"})) return !has({"6Client", "9this_task", "4Cell", "log"});
    return manages_memory() || reads_clock() ||
           is({"strlen", "strcmp", "bcmp", "abort", "__dynamic_cast", "__tls_get_addr", "__clang_call_terminate"}) ||
           begins({"mem", "__cxa_", "_Unwind", "__stack_chk", "__asan", "__ubsan", "__tsan", "pthread_mutex", "_ZNSa",
                   "_ZNSt7__cxx1112basic_string", "_ZNKSt7__cxx1112basic_string", "_ZSt9terminate", "__aarch64_"}) ||
           has({"__throw_", "_Rb_tree", "_Prime_rehash", "_Hash_bytes", "_error", "exception", "4absl",
                "__glibcxx_assert"});
  }
  // Its result can depend on the working directory. This knows only the runtime libraries of C and C++.
  bool uses_paths() const {
    if (begins({"_Z"})) return has({"fstream", "filebuf", "basic_file", "filesystem", "4open"});
    return has({"open", "stat", "access", "link", "dir", "exec", "spawn", "fork", "getcwd", "realpath", "ftw", "chmod",
                "chown", "utime", "xattr", "mknod"}) ||
           begins({"creat", "rename", "remove", "truncate", "mkfifo", "mks", "mkos", "mkdtemp", "canonicalize", "glob",
                   "fts", "ftok", "getwd", "inotify", "pathconf", "wordexp", "system", "syscall"});
  }
  // A sanitizer calls it with the address of an access, and does not use the variable there.
  bool checks_access() const {
    return begins({"__asan_report", "__ubsan_handle", "__tsan_read", "__tsan_write", "__tsan_unaligned"});
  }
  // time() is missing, because processes that start together get the same value.
  bool gives_entropy() const {
    return reads_clock() || has({"random_device"}) ||
           is({"getpid", "gettid", "pthread_self", "getrandom", "getentropy", "rand", "random"});
  }

  // The next functions describe its first argument.
  bool takes_handle() const {
    return is({"read", "write", "pread", "pwrite", "pread64", "pwrite64", "lseek", "lseek64", "dprintf", "send", "recv",
               "fstat", "fsync", "ioctl", "flock", "pthread_getspecific", "pthread_setspecific"});
  }
  bool takes_once_flag() const { return is({"pthread_once"}) || begins({"_ZSt9call_once"}); }
  // Returns the size of the lock that it takes, or 0.
  Word size_of_lock() const {
    if (begins({"pthread_mutex_", "_ZNSt5mutex", "_ZNSt15recursive_mutex"})) return sizeof(pthread_mutex_t);
    if (begins({"pthread_rwlock_", "_ZNSt12shared_mutex"})) return sizeof(pthread_rwlock_t);
    return begins({"pthread_cond_", "_ZNSt18condition_variable"}) ? sizeof(std::condition_variable) : 0;
  }

  // The same for the second argument, if the function is the constructor of a std::lock_guard or its like.
  Word size_of_guarded_lock() const {
    const bool is_guard =
        begins({"_ZNSt10lock_guardISt5mutexEC", "_ZNSt11unique_lockISt5mutexEC", "_ZNSt11scoped_lockIJSt5mutexEEC"});
    return is_guard && has({"ERS0_"}) ? sizeof(pthread_mutex_t) : 0;
  }

  // It draws from a std::default_random_engine or its like, which is one of its first two arguments.
  bool draws() const { return has({"linear_congruential_engine"}) && has({"EclI", "EclE", "generate_canonical"}); }
  bool seeds() const { return begins({"_ZNSt26linear_congruential_engine"}) && !has({"EclE"}); }

  bool is(std::initializer_list<std::string_view> names) const { return std::ranges::count(names, name_) > 0; }
  bool has(std::initializer_list<std::string_view> parts) const {
    return std::ranges::any_of(parts, [this](auto part) { return name_.find(part) != std::string_view::npos; });
  }

 private:
  bool reads_clock() const { return has({"_clock3now"}) || is({"clock_gettime", "gettimeofday"}); }
  bool begins(std::initializer_list<std::string_view> parts) const {
    return std::ranges::any_of(parts, [this](auto part) { return name_.starts_with(part); });
  }

  std::string_view name_;
};

}  // namespace penstock::proto_globals
