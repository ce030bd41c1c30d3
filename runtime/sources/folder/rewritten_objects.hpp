// To move an object means to copy and delete it. With KMS encryption or other sizes of parts, the copy has another
// ETag, so a listing cannot tell that it has known records. This class recognises such a copy once it has been read: by
// its size, its number of records, and its opening (merged_files.hpp) if both objects have one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <tuple>

#include "absl/functional/function_ref.h"

namespace penstock::detail {

// An index of the finished objects. It is not saved, because their rows fill it again. Not thread-safe.
class RewrittenObjects {
 public:
  struct Object {
    std::string name;
    std::uint64_t size = 0;
    std::uint64_t records = 0;
    std::uint64_t opening = 0;  // It is 0 if the object has none.
    std::uint64_t etag = 0;     // This is a checksum.
    std::int64_t modified = 0;
  };

  void add(Object object);
  // Returns an object with another name and ETag that probably has the same content and is wanted, or null.
  const Object* twin_of(const Object& object, absl::FunctionRef<bool(const Object&)> is_wanted) const;

 private:
  using Key = std::tuple<std::uint64_t, std::uint64_t, std::uint64_t>;  // the size, the records and the opening
  using Index = std::multimap<Key, Object>;

  Index objects_;
  std::deque<Index::iterator> oldest_first_;
};

}  // namespace penstock::detail
