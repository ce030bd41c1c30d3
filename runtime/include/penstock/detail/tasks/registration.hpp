// Registers task types before main().
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <typeinfo>
#include <utility>

#include "penstock/detail/export.hpp"
#include "penstock/detail/tasks/stage.hpp"

namespace penstock::detail {

// Adds a task to the table of this process. It exists as long as its module is loaded.
class PENSTOCK_EXPORT Registration {
 public:
  explicit Registration(const TaskEntry& entry);
  ~Registration();
  Registration(const Registration&) = delete;
  Registration& operator=(const Registration&) = delete;

 private:
  const TaskEntry& entry_;
};

// The two forms of a named task: called with all its arguments, or mapped over elements that are its only argument.
// Stage::offset contains the form.
enum class NamedForm : std::uint64_t { kCall = 0, kMap = 1 };

struct NamedEntries {
  const TaskEntry* call = nullptr;
  const TaskEntry* map = nullptr;  // null if the task has more than one argument
};

// Adds a name to the table of this process while it exists.
class PENSTOCK_EXPORT NamedRegistration {
 public:
  NamedRegistration(std::string name, NamedEntries entries);
  ~NamedRegistration();
  NamedRegistration(const NamedRegistration&) = delete;
  NamedRegistration& operator=(const NamedRegistration&) = delete;

 private:
  const std::string name_;
  const NamedEntries entries_;
};

// Throws Error if the name is empty or too long.
PENSTOCK_EXPORT void check_task_name(const std::string& name);

// Instantiates the registration that it names, even if the surrounding code never runs:
//
//   (void)sizeof(Anchor<&Task::registered>);
template <const auto* kRegistered>
struct Anchor {};

// Returns Task::prepare, or null if there is none.
template <class Task>
constexpr auto prepare_of() -> void (*)(const void*) {
  if constexpr (requires(const void* bound) { Task::prepare(bound); }) {
    return &Task::prepare;
  } else {
    return nullptr;
  }
}

// Returns Task::call_first, or null if there is none.
template <class Task>
constexpr auto call_first_of() -> void (*)(const void*, Value&) {
  if constexpr (requires(Value& value) { Task::call_first(nullptr, value); }) {
    return &Task::call_first;
  } else {
    return nullptr;
  }
}

// The base class of all task types. It is hidden, because two shared libraries with the same inline lambda must each
// register their own copy. With default visibility, the second library would find the guard variable of the first one
// set.
template <class Task>
struct [[gnu::visibility("hidden")]] Registered {
  // Not const, because the linker may merge equal constants, and the address identifies the task.
  inline static constinit TaskEntry entry = {&Task::function,
                                             &Task::signature,
                                             &typeid(typename Task::Argument),
                                             &typeid(typename Task::Result),
                                             &Task::bind,
                                             prepare_of<Task>(),
                                             &Task::decode,
                                             &Task::call,
                                             call_first_of<Task>(),
                                             &Task::encode};
  inline static const Registration registered{entry};
};

// Thrown by TaskEntry::call if the input is invalid. It is not an error of the user's function.
class PENSTOCK_EXPORT BadInput {
 public:
  explicit BadInput(std::string text) : text_(std::move(text)) {}
  const std::string& text() const { return text_; }

 private:
  std::string text_;
};

inline constexpr std::string_view kOutOfMemory = "std::bad_alloc";  // as in ExceptionText::type

struct ExceptionText {
  std::string type;  // "std::out_of_range", demangled
  std::string text;  // the result of what(), or "unknown exception" if it is not a std::exception
  bool is_outage = false;
};

// Describes the exception that is being handled.
PENSTOCK_EXPORT ExceptionText describe_exception();

}  // namespace penstock::detail
