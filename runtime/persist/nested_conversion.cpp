// Extends the user's conversion of one type to saved values that contain that type, such as a vector of it. The result
// rewrites the encoded bytes: it converts the values of that type, and copies all others.
#include "runtime/persist/nested_conversion.hpp"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "penstock/detail/codec/encoding.hpp"
#include "penstock/detail/nodes/exact_sum.hpp"
#include "penstock/detail/nodes/integer_sum.hpp"

namespace penstock::detail {
namespace {

// Reads one old value and appends the new one. Returns false if the decoder has an error.
using Transcode = std::function<bool(Decoder& in, std::string& out)>;

bool copy_bytes(std::size_t size, Decoder& in, std::string& out) {
  std::string_view bytes;
  if (!in.take(size, bytes)) return false;
  out += bytes;
  return true;
}

Transcode copying(std::size_t size) {
  return [size](Decoder& in, std::string& out) { return copy_bytes(size, in, out); };
}

// Returns a function that copies a count, and then applies `each` that many times. Count is the type of a length, or
// bool for an optional.
template <class Count>
Transcode repeating(Transcode each) {
  if (!each) return nullptr;
  return [each = std::move(each)](Decoder& in, std::string& out) {
    Count count{};
    bool is_valid = in.read(count);
    encode(count, out);
    for (std::uint64_t left = count; is_valid && left > 0; --left) is_valid = each(in, out);
    return is_valid;
  };
}

// Copies a struct of two doubles. That may be an ExactSum, in which NaN and kWideSumMark announce a further string.
bool copy_two_doubles(Decoder& in, std::string& out) {
  std::pair<double, double> both;
  if (!in.read(both)) return false;
  encode(both, out);
  return !std::isnan(both.first) || both.second != kWideSumMark || repeating<std::uint64_t>(copying(1))(in, out);
}

// Copies one 64-bit number. That may be an IntegerSum, in which kLongSumMark announces two further numbers.
bool copy_one_integer(Decoder& in, std::string& out) {
  std::int64_t number = 0;
  if (!in.read(number)) return false;
  encode(number, out);
  return number != kLongSumMark || copy_bytes(2 * sizeof number, in, out);
}

// Reads an old and a new signature side by side, and builds the function that converts a value. signature.hpp defines
// their syntax. The functions of this class return null if the signatures do not fit together.
class SignatureWalk {
 public:
  SignatureWalk(std::string_view from, std::string_view to, const Conversion& part)
      : from_(from), to_(to), part_(part) {}

  // Converts the whole type. Returns null also if the type has no part to convert.
  Transcode whole() {
    Transcode all = next();
    return has_converted_ && from_.empty() && to_.empty() ? std::move(all) : nullptr;
  }

 private:
  static bool begins_with_type(std::string_view text, std::string_view type) {
    return text.starts_with(type) && text.size() > type.size() &&
           std::string_view("];,").find(text[type.size()]) != text.npos;
  }

  // Removes these prefixes from the old and the new signature. Returns false unless both begin with them.
  bool skip(std::string_view from, std::string_view to) {
    if (!from_.starts_with(from) || !to_.starts_with(to)) return false;
    from_.remove_prefix(from.size());
    to_.remove_prefix(to.size());
    return true;
  }
  bool skip(std::string_view both) { return skip(both, both); }

  // Returns a function that applies the user's conversion. That appends nothing if it cannot decode the value.
  Transcode converting() {
    has_converted_ = true;
    return [&part = part_](Decoder& in, std::string& out) {
      const std::size_t before = out.size();
      part.convert(in, out);
      return out.size() > before;
    };
  }

  static Transcode in_turn(std::vector<Transcode> steps) {
    return [steps = std::move(steps)](Decoder& in, std::string& out) {
      return std::ranges::all_of(steps, [&](const Transcode& step) { return step(in, out); });
    };
  }

  // Converts the members of a struct or tuple, up to the text `end`.
  Transcode fields(std::string_view separator, std::string_view end) {
    std::vector<Transcode> steps;
    while (!skip(end)) {
      if (!steps.emplace_back(next()) || !skip(separator)) return nullptr;
    }
    return steps.empty() ? nullptr : in_turn(std::move(steps));
  }

  Transcode closed_by(std::string_view end, Transcode inner) { return skip(end) ? std::move(inner) : nullptr; }

  // Handles the rest of a duration: the type of its count, and then its unit, which must be the same in both.
  Transcode duration() {
    Transcode count = skip("i8") || skip("u8") ? copy_one_integer : next();
    return closed_by(from_.substr(0, from_.find(')') + 1), std::move(count));
  }

  // NOLINTBEGIN(clang-analyzer-cplusplus.NewDeleteLeaks): it does not see the destructor of std::function
  // An upgrade that keeps the type converts only the elements of collect(), and not other values of that type.
  Transcode next() {
    const std::string& from = part_.old_signature;
    const std::string& to = part_.new_signature;
    // This is the state of collect(): a sequence of elements, and a sequence of 8-byte integers.
    if (skip("{[" + from + "];[i8];}", "{[" + to + "];[i8];}"))
      return in_turn({repeating<std::uint64_t>(converting()), repeating<std::uint64_t>(copying(8))});
    if (from != to && begins_with_type(from_, from) && begins_with_type(to_, to) && skip(from, to)) return converting();
    // The signature [x] is a sequence, ?x an optional, {x;y;} a struct, and (x,y,) a tuple. The letter t begins a time
    // point, d a duration and e an enum, while s is a string and b a bool. A number has its kind and its bytes, as in
    // i8.
    if (skip("[")) return closed_by("]", repeating<std::uint64_t>(next()));
    if (skip("?")) return repeating<bool>(next());
    if (skip("{f8;f8;}")) return copy_two_doubles;
    if (skip("{u8;}")) return copy_one_integer;
    if (skip("{")) return fields(";", "}");
    if (skip("(")) return fields(",", ")");
    if (skip("t(")) return closed_by(")", next());
    if (skip("d(")) return duration();
    if (skip("e")) return next();
    if (skip("s")) return repeating<std::uint64_t>(copying(1));
    if (skip("b")) return copying(1);
    if (skip("i16") || skip("u16")) return copying(16);
    for (const std::size_t size : {1U, 2U, 4U, 8U}) {
      for (const char* const kind : {"i", "u", "f"}) {
        if (skip(kind + std::to_string(size))) return copying(size);
      }
    }
    return nullptr;
  }
  // NOLINTEND(clang-analyzer-cplusplus.NewDeleteLeaks)

  std::string_view from_;
  std::string_view to_;
  const Conversion& part_;
  bool has_converted_ = false;
};

}  // namespace

std::optional<Conversion> nested_conversion(const std::string& from, const std::string& to, const Conversion& part) {
  Transcode all = SignatureWalk(from, to, part).whole();
  if (!all) return std::nullopt;
  return Conversion{from, to, [all = std::move(all)](Decoder& in, std::string& out) {
                      if (!all(in, out)) out.clear();
                    }};
}

}  // namespace penstock::detail
