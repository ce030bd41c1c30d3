// Keeps a view from dangling. The result of a user's function may be a *view* of its input: for example, map() may
// return a std::string_view of a part of a line. That is safe while the next nodes run, but not if one of them, such as
// buffer(), stores the view. In that case, the node calls the function with a copy of its input, which the token of the
// result keeps alive. map() and keyed_process() are among the nodes that do so.
#pragma once

#include <cstdint>
#include <memory>
#include <type_traits>
#include <utility>

#include "penstock/detail/calls/owning.hpp"
#include "penstock/detail/graph/node.hpp"
#include "penstock/detail/graph/shape_cache.hpp"

namespace penstock::detail {

// A member of a node whose results may be views. It copies the input only if a later node may store the result, and
// caches that answer until the graph changes. Use it on the thread of its node.
class ViewedInput {
 public:
  // Calls use(const T&) with the input, or with a copy that the token of the delivery owns.
  template <class U, class Use>
  void lend(NodeBase& node, U&& input, Delivery& delivery, const Use& use) {
    using T = std::remove_cvref_t<U>;
    if constexpr (std::is_constructible_v<T, U&&> && (kCopyable<T> || !std::is_reference_v<U>)) {
      if (is_stored_downstream(node)) {
        auto copy = std::make_unique<const T>(std::forward<U>(input));
        const T& lent = *copy;
        const WithToken both(delivery, Token::join(delivery.token(), owner([copy = std::move(copy)] {})));
        return use(lent);
      }
    }
    use(std::as_const(input));  // NOLINT(bugprone-use-after-move): the branch that moves has returned
  }

  // Whether the token only keeps inputs alive. A node that stores no views need not hold it.
  static bool only_owns(const Token& token);
  // Returns the parts of the token that keep inputs alive, without those that notify the program.
  static Token owners_in(const Token& token);

 private:
  // Returns a token that keeps `holder`, and thus its captures, until the token's last copy is gone.
  static Token owner(absl::AnyInvocable<void()> holder);
  bool is_stored_downstream(NodeBase& node);

  ShapeWatch shape_;  // says when is_stored_ is stale
  bool is_stored_ = false;
};

// Replaces ViewedInput for results that cannot be views, and costs nothing.
struct UnviewedInput {
  template <class T, class Use>
  [[gnu::always_inline]] static void lend(NodeBase& /*node*/, const T& input, Delivery& /*delivery*/, const Use& use) {
    use(input);
  }
};

// The member that a node declares if its function returns this type.
template <class Result>
using InputOf = std::conditional_t<MayRefer<Result>, ViewedInput, UnviewedInput>;

}  // namespace penstock::detail
