// Keeps objects shared that several std::shared_ptr of one value point to. The encoder numbers each object, and writes
// only that number when it meets the object again.
//
// One Decoder may read many values that were encoded separately. Their numbers repeat, which does no harm: a number
// always means the last object that had it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <typeinfo>

#include "penstock/detail/codec/decoder.hpp"
#include "penstock/detail/export.hpp"

namespace penstock::detail {

// The objects that have been encoded into one value. It keeps them alive, so that no address is used twice.
class PENSTOCK_EXPORT SharedObjects {
 public:
  // For the arguments of a call. Results of other tasks stand between them, whose numbers begin at 0.
  static constexpr std::uint32_t kFirstOfArguments = std::uint32_t{1} << 31U;
  // For the arguments of per_worker(), whose bytes are copied into other values.
  static constexpr std::uint32_t kFirstOfHandles = std::uint32_t{1} << 30U;

  explicit SharedObjects(std::uint32_t first = 0) : next_(first) {}

  struct Entry {
    std::uint32_t number;
    bool is_complete;
  };
  // Returns the entry of an object, which is complete if the object was encoded before. Throws std::invalid_argument
  // if the object is being encoded, and so contains itself.
  Entry& enter(std::shared_ptr<const void> object, const std::type_info& type);

 private:
  friend class Sharing;
  struct Table;
  std::shared_ptr<Table> table_;
  std::uint32_t next_;
};

// While it exists, all that this thread encodes into `out` counts as one value.
class PENSTOCK_EXPORT Sharing {
 public:
  // Continues the value that is being encoded into `out`, or begins one.
  explicit Sharing(const std::string& out);
  // Continues the value with these objects.
  Sharing(const std::string& out, SharedObjects& objects);
  Sharing(const Sharing&) = delete;
  Sharing& operator=(const Sharing&) = delete;
  ~Sharing();

  SharedObjects& objects() const { return *objects_; }

 private:
  const Sharing* const outer_;
  const std::string* const out_;
  SharedObjects own_;
  SharedObjects* objects_ = &own_;
};

// A decoded object, and its exact type.
struct DecodedObject {
  std::shared_ptr<void> object;
  const std::type_info* type = nullptr;
};

PENSTOCK_EXPORT void remember_object(Decoder& in, std::uint32_t number, DecodedObject object);
// Returns a null object and records an error if there is no object with this number.
PENSTOCK_EXPORT DecodedObject recall_object(Decoder& in, std::uint32_t number);

// Converts the address of an object with the type `whole` to that of its `base`. Returns null and records an error if it
// has no such public base.
PENSTOCK_EXPORT void* base_of_object(Decoder& in, void* object, const std::type_info& whole,
                                     const std::type_info& base);

}  // namespace penstock::detail
