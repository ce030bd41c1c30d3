#include "penstock/detail/codec/shared_objects.hpp"

#include <map>
#include <stdexcept>
#include <typeindex>
#include <unordered_map>
#include <utility>

#include "runtime/codec/type_names.hpp"

namespace penstock::detail {
namespace {

thread_local const Sharing* current_sharing = nullptr;

}  // namespace

struct SharedObjects::Table {
  struct Kept {
    Entry entry;
    std::shared_ptr<const void> object;
  };
  // An object and its first member have the same address, so the type is a part of the key.
  std::map<std::pair<const void*, std::type_index>, Kept> objects;
};

SharedObjects::Entry& SharedObjects::enter(std::shared_ptr<const void> object, const std::type_info& type) {
  if (!table_) table_ = std::make_shared<Table>();
  const auto [at, is_new] = table_->objects.try_emplace({object.get(), type});
  if (is_new) {
    at->second = {{next_++, false}, std::move(object)};
  } else if (!at->second.entry.is_complete) {
    throw std::invalid_argument(
        "a value cannot be encoded, because its pointers form a cycle through an object of the type " +
        readable_type(type.name()) + ": replace one of them with an index");
  }
  return at->second.entry;
}

// The bytes of an inner value may be copied into the outer one, so its numbers must not hide the earlier ones there.
Sharing::Sharing(const std::string& out)
    : outer_(std::exchange(current_sharing, this)), out_(&out), own_(outer_ != nullptr ? outer_->objects_->next_ : 0) {
  if (outer_ != nullptr && outer_->out_ == out_) objects_ = outer_->objects_;
}

Sharing::Sharing(const std::string& out, SharedObjects& objects)
    : outer_(std::exchange(current_sharing, this)), out_(&out), objects_(&objects) {}

Sharing::~Sharing() { current_sharing = outer_; }

struct DecodedObjects {
  static std::unordered_map<std::uint32_t, DecodedObject>& of(Decoder& in) {
    if (!in.objects_) in.objects_ = std::make_shared<DecodedObjects>();
    return in.objects_->by_number;
  }

  std::unordered_map<std::uint32_t, DecodedObject> by_number;
};

void remember_object(Decoder& in, std::uint32_t number, DecodedObject object) {
  DecodedObjects::of(in)[number] = std::move(object);
}

DecodedObject recall_object(Decoder& in, std::uint32_t number) {
  const auto& objects = DecodedObjects::of(in);
  if (const auto found = objects.find(number); found != objects.end()) return found->second;
  in.fail("invalid number of a shared object: " + std::to_string(number));
  return {};
}

void* base_of_object(Decoder& in, void* object, const std::type_info& whole, const std::type_info& base) {
  // A handler of exceptions makes this conversion too. The argument 1 says that no pointer is around the types.
  if (whole == base || (!base.__is_pointer_p() && base.__do_catch(&whole, &object, 1))) return object;
  in.fail("an object of the type " + readable_type(whole.name()) + " does not fit a pointer to " +
          readable_type(base.name()));
  return nullptr;
}

}  // namespace penstock::detail
