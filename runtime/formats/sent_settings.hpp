// Sends the arguments of a source or sink of records, such as from_csv() or to_csv(), to a worker. The worker needs
// them to make the same parser or encoder for its blocks. The client calls SentSettings(out).all(path, options), and
// the worker calls SentSettings(in).all(path, options).
#pragma once

#include <string>
#include <utility>

#include "penstock/detail/tasks/function_codec.hpp"
#include "penstock/formats/from_csv.hpp"
#include "penstock/formats/from_jsonl.hpp"
#include "runtime/tasks/described.hpp"

namespace penstock::detail {

// Either encodes or decodes values, depending on its constructor. So one list of arguments serves both directions. The
// structured bindings below name all members of the options, also those that are not sent. So a new option causes a
// compile error here, and cannot be forgotten.
class SentSettings {
 public:
  explicit SentSettings(std::string& out) : out_(&out) {}
  explicit SentSettings(Decoder& in) : in_(&in) {}

  // Returns false if a value cannot be decoded. Throws std::runtime_error for a type in a module without a build-id.
  template <class... T>
  bool all(T&... values) {
    return (one(values) && ...);
  }

 private:
  template <class T>
  bool one(T& value) {
    if (out_ != nullptr) encode(value, *out_);
    return out_ != nullptr || in_->read(value);
  }

  // Sends `value` as a value of the type Plain.
  template <class Plain, class T>
  bool as(T& value) {
    Plain plain = value;
    const bool is_ok = one(plain);
    value = plain;
    return is_ok;
  }
  bool one(Size& size) { return as<std::size_t>(size); }
  bool one(Interval& interval) { return as<Duration>(interval); }

  // Sends a function as the build-id of its module and an offset.
  template <class Function>
  bool one(Function*& function) {
    if (out_ != nullptr) encode_code(reinterpret_cast<const void*>(function), *out_);
    if (in_ != nullptr) function = decode_code_as<Function*>(*in_);
    return function != nullptr;
  }

  bool one(CsvMembers& members) {
    std::size_t size = members.size();
    if (out_ != nullptr ? !one(size) : !in_->length(size, 1)) return false;
    members.resize(size);
    for (auto& [name, shape, offset, is_expected, options] : members) {
      auto& [decimal, date_order, time_format, time_zone, time_unit] = options;
      if (!all(name, shape, offset, is_expected, decimal, date_order, time_format, time_zone, time_unit)) return false;
    }
    return true;
  }

  bool one(FromJsonlOptions& options) {
    auto& [encoding, date_order, time_format, time_zone, time_unit, tail, from_end, poll_interval, max_record_bytes,
           loop, allow_nan, watch, settle_time, shard, shard_by_folder, file_name] = options;
    return all(encoding, date_order, time_format, time_zone, time_unit, max_record_bytes, allow_nan, file_name.offset);
  }

  bool one(FromCsvOptions& options) {
    auto& [header, skip_rows, separator, decimal, encoding, date_order, time_format, time_zone, time_unit,
           guard_formulas, tail, from_end, poll_interval, max_record_bytes, loop, quote, escape, comment, null_marks,
           units, further_headers, watch, settle_time, shard, shard_by_folder, file_name] = options;
    return all(header, skip_rows, separator, decimal, encoding, date_order, time_format, time_zone, time_unit,
               guard_formulas, max_record_bytes, quote, escape, comment, null_marks, units, further_headers);
  }

  std::string* out_ = nullptr;
  Decoder* in_ = nullptr;
};

}  // namespace penstock::detail
