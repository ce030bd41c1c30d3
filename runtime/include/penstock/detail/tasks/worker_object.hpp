// per_worker() and per_thread() let tasks share an object that is costly to construct, such as a model. Each worker
// process or thread constructs it once, at its first use. This file has the handle behind both functions, which finds
// the object, constructs it and keeps it alive, without knowing its type.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <typeinfo>
#include <vector>

#include "absl/functional/function_ref.h"
#include "penstock/detail/export.hpp"
#include "penstock/detail/mutex.hpp"

namespace penstock::detail {

// Describes a type of object. There is one ObjectKind for each type and list of argument types, and its address
// identifies them.
struct ObjectKind {
  const std::type_info* type;
  bool per_thread;
  void (*destroy)(void* object);
};

class WorkerObject;

// Refers to one object, which is constructed at its first use. The object lives as long as a handle in this process
// refers to it. On a worker, plans own such handles. Thread-safe.
class PENSTOCK_EXPORT ObjectHandle {
 public:
  // Handles with the same kind and the same encoded arguments share their object. If `arguments` is null, the handle
  // gets an object of its own.
  ObjectHandle(const ObjectKind& kind, const std::string* arguments);

  // Returns the object, and first calls make() if the object does not exist. Throws Unavailable if make() throws.
  void* get(absl::FunctionRef<void*()> make) const;
  const std::string& arguments() const;

  // Keeps the plan of a submit() alive as long as this handle. Workers keep the objects of a plan while it exists, so
  // the next submit() need not construct them again.
  void keep(std::shared_ptr<const void> plan);

 private:
  const std::shared_ptr<WorkerObject> object_;
  Mutex mutex_;
  std::vector<std::shared_ptr<const void>> plans_ PENSTOCK_GUARDED_BY(mutex_);
};

// Returns 1, 2, 3 and so on. Thread-safe.
PENSTOCK_EXPORT std::uint64_t next_handle_number();

template <class T>
inline constexpr bool kIsWorkerObject = requires(const T& value) { value.object_handle(); };

}  // namespace penstock::detail
