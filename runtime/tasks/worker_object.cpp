// Constructs and owns the objects of per_worker() and per_thread(). Handles with the same type and arguments share one
// object, so a costly object such as a model is constructed only once in each process or thread.
#include "penstock/detail/tasks/worker_object.hpp"

#include <algorithm>
#include <atomic>
#include <map>
#include <string_view>
#include <thread>
#include <utility>

#include "penstock/detail/tasks/module.hpp"
#include "penstock/detail/tasks/registration.hpp"
#include "penstock/detail/tasks/shared_values.hpp"
#include "penstock/detail/tasks/task_host.hpp"
#include "penstock/error.hpp"

namespace penstock::detail {

// Owns the instances behind all equal handles: one for the process, or one for each thread. Each instance is made at
// its first use, and a failed construction is tried again. Thread-safe.
class WorkerObject : public std::enable_shared_from_this<WorkerObject> {
 public:
  WorkerObject(const ObjectKind& kind, std::string arguments) : kind_(kind), arguments_(std::move(arguments)) {}
  ~WorkerObject();
  WorkerObject(const WorkerObject&) = delete;
  WorkerObject& operator=(const WorkerObject&) = delete;

  const std::string& arguments() const { return arguments_; }
  void* get(absl::FunctionRef<void*()> make) { return kind_.per_thread ? of_thread(make) : of_process(make); }
  void forget_this_thread();

 private:
  using Object = std::unique_ptr<void, void (*)(void*)>;

  void* of_process(absl::FunctionRef<void*()> make);
  void* of_thread(absl::FunctionRef<void*()> make);
  Object made_by(absl::FunctionRef<void*()> make) const;
  std::string name() const;

  const ObjectKind& kind_;
  const std::string arguments_;
  std::atomic<void*> only_{nullptr};  // the instance of per_worker(), which can be read without the lock
  Mutex mutex_;
  // The instance of per_worker() is stored under the id that stands for no thread.
  std::map<std::thread::id, Object> objects_ PENSTOCK_GUARDED_BY(mutex_);
};

namespace {

// A handle keeps the plans of so many different functions and options.
constexpr std::size_t kMostKeptPlans = 64;

// Finds the existing WorkerObject for a kind and its encoded arguments. It owns none of them.
struct KnownObjects {
  struct Entry {
    const WorkerObject* owner;  // the object that owns the text in the key
    std::weak_ptr<WorkerObject> object;
  };
  Mutex mutex;
  std::map<std::pair<const ObjectKind*, std::string_view>, Entry> by_arguments PENSTOCK_GUARDED_BY(mutex);
};

// The table is never destroyed, because handles in static objects use it while the process exits.
KnownObjects& known_objects() {
  static auto& known = *new KnownObjects;
  return known;
}

std::shared_ptr<WorkerObject> find_or_add(const ObjectKind& kind, const std::string& arguments) {
  KnownObjects& known = known_objects();
  const MutexLock lock(known.mutex);
  if (const auto found = known.by_arguments.find({&kind, arguments}); found != known.by_arguments.end()) {
    if (auto object = found->second.object.lock()) return object;
    known.by_arguments.erase(found);
  }
  auto object = std::make_shared<WorkerObject>(kind, arguments);
  known.by_arguments[{&kind, object->arguments()}] = {object.get(), object};
  return object;
}

// Destroys the objects of a thread when it ends.
class ObjectsOfThread {
 public:
  ~ObjectsOfThread() {
    has_ended = true;
    for (const auto& weak : objects_) {
      if (const auto object = weak.lock()) object->forget_this_thread();
    }
  }

  static void add(std::weak_ptr<WorkerObject> object) {
    if (has_ended) return;
    static thread_local ObjectsOfThread own;
    std::erase_if(own.objects_, [](const auto& each) { return each.expired(); });
    own.objects_.push_back(std::move(object));
  }

 private:
  // Destructors of other thread-local objects may still call add(), which must then not use the destroyed list.
  static inline constinit thread_local bool has_ended = false;
  std::vector<std::weak_ptr<WorkerObject>> objects_;
};

}  // namespace

WorkerObject::~WorkerObject() {
  KnownObjects& known = known_objects();
  const MutexLock lock(known.mutex);
  const auto found = known.by_arguments.find({&kind_, arguments_});
  // find_or_add() may already have replaced the entry with that of a new object.
  if (found != known.by_arguments.end() && found->second.owner == this) known.by_arguments.erase(found);
}

// Other threads wait while the constructor runs.
void* WorkerObject::of_process(absl::FunctionRef<void*()> make) {
  if (void* const object = only_.load(std::memory_order_acquire)) return object;
  // TaskSetup pauses the task's timeout during the construction, and makes a failure count as an outage.
  const TaskSetup setup("the constructor of " + name());
  const MutexLock lock(mutex_);
  if (objects_.empty()) only_ = objects_.emplace(std::thread::id(), made_by(make)).first->second.get();
  return only_;
}

void* WorkerObject::of_thread(absl::FunctionRef<void*()> make) {
  const std::thread::id thread = std::this_thread::get_id();
  {
    const MutexLock lock(mutex_);
    if (const auto found = objects_.find(thread); found != objects_.end()) return found->second.get();
  }
  const TaskSetup setup("the constructor of " + name());
  Object object = made_by(make);
  ObjectsOfThread::add(weak_from_this());
  const MutexLock lock(mutex_);
  return objects_.emplace(thread, std::move(object)).first->second.get();
}

void WorkerObject::forget_this_thread() {
  std::map<std::thread::id, Object>::node_type own;  // destroyed without the lock
  const MutexLock lock(mutex_);
  own = objects_.extract(std::this_thread::get_id());
}

// Calls make(), and turns its exceptions into Unavailable. MissingSharedValue passes unchanged, because it only says
// that an argument is not in the worker's cache yet.
WorkerObject::Object WorkerObject::made_by(absl::FunctionRef<void*()> make) const {
  try {
    return {make(), kind_.destroy};
  } catch (const MissingSharedValue&) {
    throw;
  } catch (...) {
    const ExceptionText what = describe_exception();
    throw Unavailable(name() + ": the constructor threw " + what.type + ": " + what.text);
  }
}

std::string WorkerObject::name() const {
  return std::string(kind_.per_thread ? "per_thread<" : "per_worker<") + name_of_class(*kind_.type, "") + ">()";
}

std::uint64_t next_handle_number() {
  static std::atomic<std::uint64_t> last{0};
  return ++last;
}

ObjectHandle::ObjectHandle(const ObjectKind& kind, const std::string* arguments)
    : object_(arguments != nullptr ? find_or_add(kind, *arguments) : std::make_shared<WorkerObject>(kind, "")) {}

void* ObjectHandle::get(absl::FunctionRef<void*()> make) const { return object_->get(make); }

const std::string& ObjectHandle::arguments() const { return object_->arguments(); }

void ObjectHandle::keep(std::shared_ptr<const void> plan) {
  const MutexLock lock(mutex_);
  if (std::ranges::find(plans_, plan) != plans_.end()) return;
  if (plans_.size() == kMostKeptPlans) plans_.erase(plans_.begin());
  plans_.push_back(std::move(plan));
}

}  // namespace penstock::detail
