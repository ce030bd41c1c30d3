// Stores the option `deleted` of to_postgres(), such as `{.deleted = &Order::is_cancelled}`, which says whether an
// element deletes its row. The options are made before the type of the rows is known. So this struct erases that type,
// and the sink checks it later.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <type_traits>
#include <typeinfo>
#include <utility>

namespace penstock::detail {

// Wraps a pointer to a member, or a function of a row. `test` is empty if no predicate was given. A sink must check
// that `row_type` is the type of its rows before it calls `test`.
struct RowPredicate {
  RowPredicate() = default;

  template <class M, class T>
  RowPredicate(M T::*member)  // NOLINT(google-explicit-constructor)
      : test([member](const void* row) { return static_cast<bool>(std::invoke(member, *static_cast<const T*>(row))); }),
        row_type(&typeid(T)) {
    if constexpr (!std::is_function_v<M>) {
      alignas(T) static char sample[sizeof(T)];  // only its addresses are used
      offset = reinterpret_cast<const char*>(std::addressof(reinterpret_cast<const T*>(sample)->*member)) - sample;
    }
  }

  template <class F>
    requires std::is_class_v<F> || std::is_function_v<std::remove_pointer_t<F>>
  RowPredicate(F function) {  // NOLINT(google-explicit-constructor)
    static_assert(
        requires { std::function(function); }, "the predicate must name the type of its parameter, instead of auto");
    take(std::function(std::move(function)));
  }

  std::function<bool(const void* row)> test;
  const std::type_info* row_type = nullptr;
  // The offset of the data member within the row, or -1 if the predicate is a function. The sink recognises that member
  // by it, because the member needs no column.
  std::ptrdiff_t offset = -1;

 private:
  template <class R, class Parameter>
  void take(std::function<R(Parameter)> typed) {
    using T = std::remove_cvref_t<Parameter>;
    test = [function = std::move(typed)](const void* row) {
      return static_cast<bool>(function(*static_cast<const T*>(row)));
    };
    row_type = &typeid(T);
  }
};

}  // namespace penstock::detail
