// Describes how a type is encoded, so that two programs can check whether they use the same encoding.
//
//   i4 u8 f8        numbers, by kind and size          s    std::string
//   b               bool                               [x]  sequence          3[x]   array of three
//   ei4             enum with that underlying type     <x>  set               <k:v>  map
//   {x;y;}          aggregate                          ?x   optional          *x     unique_ptr
//   (x,y,)          tuple or pair                      |x|y| variant          v      nothing
//   d(i8,1/1000)    duration                           t(x) time_point        z(f8)  complex
//   b9              bitset of 9                        p    path                  dates by their names
//   m:name          protobuf message                   c:x  the text of Codec::signature()
//   &x              shared_ptr                         ^    a polymorphic object that names its class
//   x:type:         pointer to a function              r:type:n  random engine   w      text of an exception
//   @n              the n-th enclosing aggregate, counted from outside (for recursive types)
#pragma once

#include <string>
#include <string_view>
#include <typeinfo>
#include <vector>

#include "penstock/detail/export.hpp"

namespace penstock::detail {

class PENSTOCK_EXPORT Signature {
 public:
  static std::string of(void (*sign)(Signature&));

  template <class T>
  Signature& add();  // defined in codec.hpp

  Signature& text(std::string_view part);
  Signature& number(unsigned long long value);

  // If the type is an enclosing aggregate, writes a reference to it and returns true. Otherwise write the fields, then
  // call close().
  bool open(const std::type_info& type);
  void close();

  const std::string& str() const { return text_; }

 private:
  std::string text_;
  std::vector<const std::type_info*> open_;
};

}  // namespace penstock::detail
