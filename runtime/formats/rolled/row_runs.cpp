// Lets a worker encode the rows of a block and sort them by their output files, so that the sink in the client only has
// to append them. This file has both sides: the worker's encoder, and the decoding of its results.
#include "runtime/formats/rolled/row_runs.hpp"

#include <algorithm>
#include <cstring>
#include <map>
#include <memory>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "penstock/detail/tasks/function_codec.hpp"
#include "penstock/error.hpp"
#include "runtime/sources/blocks/block.hpp"
#include "runtime/tasks/described.hpp"

namespace penstock::detail::rolling {
namespace {

// Once the encoded rows have reached this size, their string reserves the memory for a whole block. Growing step by
// step would touch new pages each time, while reserved pages that stay unused cost nothing.
constexpr std::size_t kBytesOfLargeRun = std::size_t{256} << 10;

// The pattern and the limits of the sink, as they are sent to a worker.
struct RunSettings {
  std::string pattern;
  std::string time_zone;
  bool has_time = false;
  std::uint64_t keys = 0;
  std::uint64_t max_rows = 0;
  std::uint64_t max_bytes = 0;
};

// add() writes this head before each row, so that pack() knows the row's file and size. It is left out if all rows go
// to one file without limits.
struct RowHead {
  std::uint32_t file = 0;
  std::uint32_t size = 0;
};

// The SinkEncoder of a dataset on a worker. add() encodes each row and notes its file, and pack() sorts the rows into
// runs. Not thread-safe.
class RunEncoder {
 public:
  static SinkEncoder make(Decoder& in) {
    const auto made = std::make_shared<RunEncoder>();
    if (!made->read(in)) return {};
    return {[made](const void* row, std::string& rows) { made->add(row, rows); },
            [made](std::string_view rows, std::size_t count, std::string& out) { made->pack(rows, count, out); }};
  }

 private:
  // An output file that has got rows. `sizes` has the size of each row in `rows`.
  struct File {
    RowLabel label;
    Period period;
    std::string sizes = {};  // `sizes` and `rows` are empty between the calls of pack()
    std::string rows = {};
  };

  // Reads the bytes that describe_runs() has written. Returns false if they are invalid.
  bool read(Decoder& in) {
    if (!in.read(settings_)) return false;
    while (members_.size() < settings_.keys + (settings_.has_time ? 1 : 0)) {
      LabelMember& member = members_.emplace_back();
      member.add = decode_code_as<decltype(member.add)>(in);
      if (member.add == nullptr || !in.read(member.offset)) return false;
    }
    has_limits_ = settings_.max_rows != SIZE_MAX || settings_.max_bytes < RollOptions().max_bytes;
    format_ = made_from<SinkEncoder>(in);
    if (members_.empty()) {  // without a time and keys, all rows go to one file
      files_.emplace_back();
    } else {
      // The pattern needs only the kind of the format, for messages. `false` is is_whole_file.
      pattern_.emplace(RolledTarget{settings_.pattern, {"rolled_by"}, false, settings_.has_time, settings_.keys},
                       settings_.time_zone);
    }
    return true;
  }

  void add(const void* row, std::string& rows) {
    if (rows.size() >= kBytesOfLargeRun && rows.capacity() < kMostResultBytesOfBlock)
      rows.reserve(kMostResultBytesOfBlock);
    if (!pattern_ && !has_limits_) return format_.add(row, rows);
    RowHead head{pattern_ ? file_of(row) : 0};
    // The size is known only after the row is encoded, so the head is filled in last.
    const std::size_t begin = rows.append(sizeof head, '\0').size();
    format_.add(row, rows);
    if (!std::in_range<std::uint32_t>(rows.size() - begin)) throw Error("the row is too large for a worker");
    head.size = static_cast<std::uint32_t>(rows.size() - begin);
    std::memcpy(&rows[begin - sizeof head], &head, sizeof head);
  }

  // Returns the index in files_ of the row's file, which it adds if it is new.
  std::uint32_t file_of(const void* row) {
    label_.keys.clear();
    for (const LabelMember& member : members_) member.add(label_, static_cast<const char*>(row) + member.offset);
    if (!recent_.contains(label_.seconds)) recent_ = pattern_->period_of(label_.seconds);
    if (!recent_.contains(label_.seconds)) throw Error("the row is outside of its period");
    auto& by_keys = numbers_[recent_.end];
    if (const auto known = by_keys.find(label_.keys); known != by_keys.end()) return known->second;
    pattern_->name_of(label_);  // throws if the row can have no file
    files_.push_back({label_, recent_});
    return by_keys[label_.keys] = static_cast<std::uint32_t>(files_.size() - 1);
  }

  // Sorts the rows that add() has written by their files, drops their heads, and appends one run for each file.
  void pack(std::string_view rows, std::size_t count, std::string& out) {
    if (!pattern_ && !has_limits_) return write_run(files_.front(), count, {}, rows, out);
    std::vector<File*> used;
    if (files_.size() == 1) files_.front().rows.reserve(rows.size());
    for (RowHead head; !rows.empty(); rows.remove_prefix(sizeof head + head.size)) {
      std::memcpy(&head, rows.data(), sizeof head);
      File& file = files_.at(head.file);
      if (file.sizes.empty()) used.push_back(&file);
      append_bytes(head.size, file.sizes);
      file.rows += rows.substr(sizeof head, head.size);
    }
    for (File* const file : used) {
      const std::string sizes = std::exchange(file->sizes, {});
      write_run(*file, sizes.size() / sizeof(RowHead::size), sizes, std::exchange(file->rows, {}), out);
    }
  }

  // Appends one run in the form that RowRun::take_from() reads. If files have limits, a packed run also keeps its plain
  // rows, because the sink may have to divide it.
  void write_run(const File& file, std::uint64_t count, std::string_view sizes, std::string_view rows,
                 std::string& out) const {
    const std::uint64_t bytes = rows.size();
    std::string packed;
    // The sink must divide a run that exceeds a limit, so compressing it would be in vain.
    if (count <= settings_.max_rows && bytes <= settings_.max_bytes) format_.pack(rows, count, packed);
    if (!packed.empty() && !has_limits_) sizes = rows = {};
    const auto write = [&out](const auto&... value) { (penstock::encode(value, out), ...); };
    write(file.label.seconds, file.label.keys, file.period, count, bytes, packed);
    for (const std::string_view text : {sizes, rows}) {
      encode_length(text.size(), out);
      out += text;
    }
  }

  RunSettings settings_;
  bool has_limits_ = false;  // the options limit files more than by default, so these must end at the exact row
  std::vector<LabelMember> members_;
  SinkEncoder format_;                  // encodes and compresses rows in the format of the files
  std::optional<PathPattern> pattern_;  // only if rows have a time or keys
  RowLabel label_;
  Period recent_{0, 0};  // the period of the last row; it is empty at first
  std::vector<File> files_;
  // This map has the index of each file in files_, by the end of its period and by its keys.
  std::map<std::int64_t, std::unordered_map<std::string, std::uint32_t>> numbers_;
};

}  // namespace

RowRun RowRun::take_from(std::string_view& bytes) {
  Decoder in(bytes);
  RowRun run;
  if (!in.read(run.label.seconds) || !in.read(run.label.keys) || !in.read(run.period) || !in.read(run.count) ||
      !in.read(run.bytes) || !in.view(run.packed) || !in.view(run.sizes) || !in.view(run.rows) || run.count == 0 ||
      run.sizes.size() % sizeof(RowHead::size) != 0)
    throw Unavailable("the rows of a worker cannot be decoded: " + in.error());
  bytes.remove_prefix(bytes.size() - in.left());
  return run;
}

std::string_view RowRun::take_row() {
  std::uint32_t size = 0;
  std::memcpy(&size, sizes.data(), sizeof size);
  sizes.remove_prefix(sizeof size);
  const std::string_view row = rows.substr(0, size);
  rows.remove_prefix(row.size());
  return row;
}

bool describe_runs(const RolledTarget& target, const RollOptions& options, bool is_persisted, std::string& out) {
  if (target.members.size() != target.keys + (target.has_time ? 1 : 0)) return false;
  SinkEncoder::describe(&RunEncoder::make, out);
  penstock::encode(
      RunSettings{target.pattern, options.time_zone, target.has_time, target.keys, options.max_rows, options.max_bytes},
      out);
  for (const LabelMember& member : target.members) {
    encode_code(reinterpret_cast<const void*>(member.add), out);
    penstock::encode(member.offset, out);
  }
  target.format.describe(is_persisted, out);
  return true;
}

}  // namespace penstock::detail::rolling
