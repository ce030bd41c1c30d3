// Runs the task of a block on a worker: it parses the records, passes them to a StepRunner, which applies the nodes
// after scatter(), and reports the results. It implements BlockStage (penstock/detail/block_task.hpp).
//
// The worker leaves everything unusual to the file source in the client, such as a bad row or a function that throws.
// So it divides the block into *parts*, each of which is either done or left to the source. For example, if row 51 of
// 100 is bad, there are three parts: 1-50 are done, 51 is not, and 52-100 are done.
//
// A *split* is a range of one file (runtime/sources/blocks/block.hpp). A task has one of three forms:
// - With *notes*, which describe the state of the source's parser, it has one split of bytes. read_block() gives them
//   to a FileParser.
// - Without notes, it has splits that count records, as in a Parquet file. read_splits() uses a FileReader for each.
// - A live source sends *runs* of messages instead. read_runs() gives each to a FileParser of its own.
#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "client/blocks/block_plan.hpp"
#include "client/blocks/paused_readers.hpp"
#include "client/blocks/split_files.hpp"
#include "client/blocks/step_runner.hpp"
#include "penstock/detail/block_task.hpp"
#include "penstock/detail/sources/file_source.hpp"
#include "penstock/detail/tasks/bound_plan.hpp"
#include "penstock/detail/tasks/task_context.hpp"
#include "penstock/this_task.hpp"
#include "runtime/files/object_store.hpp"
#include "runtime/loop/turn.hpp"
#include "runtime/process/cpu_time.hpp"
#include "runtime/sources/blocks/read_ahead.hpp"
#include "runtime/sources/folder/file_reader.hpp"
#include "runtime/sources/text/file_parser.hpp"
#include "runtime/tasks/described.hpp"

namespace penstock::detail {

struct BlockStage::Input {
  BlockHead head;
  std::string_view bytes;
};

struct BlockStage::Output {
  BlockReport report;
  std::string results;
  std::vector<StepRunner::Work> work;  // Each function has one entry.
  std::chrono::nanoseconds time{};
  // So many entries of `work` were reported to the dashboard. run() reports the first, and tally() each further one.
  std::size_t tallied = 1;
};

namespace {

// The source reads the rest of a block that exceeds one of these limits.
constexpr std::chrono::nanoseconds kLongestBlock = std::chrono::seconds{1};
constexpr std::size_t kMostUnusedBytes = std::size_t{2} << 20;  // This is less than a parser looks ahead.
// The deadline is checked only once for so many records, because reading the clock takes time.
constexpr std::uint64_t kRecordsBetweenClocks = 8;
// With show_elements, the source reads the first records of a text itself, so that all nodes have recent samples.
constexpr std::size_t kShownRecords = 2;
// A block should take many times as long as the client needs to merge its results.
constexpr std::chrono::nanoseconds kWorkForPartial = std::chrono::microseconds{24};

// The decoded constants of a plan, which all of its tasks on this worker share.
struct BoundBlock {
  BlockPlan plan;
  std::vector<BoundPlan::Step> steps;
  mutable PausedReaders readers;
};

// Reads the splits of one task, and passes their records to a StepRunner. It divides them into parts that are done and
// parts that the source must read. The parts have no gaps, and they may end before the splits do.
class BlockRun {
 public:
  BlockRun(const BoundBlock& bound, RecordBatch& batch, BlockStage::Encode encode_record, BlockStage::Output& output)
      : bound_(bound), batch_(batch), output_(output), steps_(bound.plan, bound.steps, encode_record) {
    Decoder in(bound.plan.parser);
    const auto make = decode_code_as<decltype(FileSetup::setup_from)>(in);
    std::optional<FileSetup> setup = make != nullptr ? make(in) : std::nullopt;
    if (!setup) throw BadInput("the parser of a block is invalid: " + in.error());
    setup_ = std::make_shared<FileSetup>(*std::move(setup));
    setup_->file_name.offset = bound.plan.file_name;
    if (bound.plan.shows_elements && !setup_->make_reader) shown_ = kShownRecords;
  }

  void run(const BlockStage::Input& input) {
    const bool reads_objects = std::ranges::any_of(
        input.head.splits, [](const Split& split) { return !split.is_sent && is_object_path(split.path); });
    const std::chrono::nanoseconds longest =
        input.head.notes || !input.head.runs.empty() ? kLongestBlock : block_sizes().longest_task;
    deadline_ = LoopTurn::now() + longest * (reads_objects ? kPatienceForObjects : 1);
    if (reads_objects) stop_ = this_task::stop_token();
    const StopScope scope(stop_);
    try {
      if (input.head.notes) {
        read_block(input, *input.head.notes);
      } else if (!input.head.runs.empty()) {
        read_runs(input);
      } else {
        read_splits(input);
      }
    } catch (const BlockAggregator::PartLost&) {
      // The open part is incomplete. Keep only the results of the finished parts, and the source reads the rest.
      output_.results.resize(results_before_);
    }
    output_.time = std::chrono::steady_clock::now() - begin_;
    // The source sizes its next blocks by the reported time. For a text, that is the CPU time, because smaller blocks
    // would only add work to a busy machine. But blocks must still end in time, so a third of the real time is the
    // minimum. The time of requests does not count, because smaller blocks would only need more of them.
    const std::chrono::nanoseconds cpu = cpu_time_of_thread() - cpu_before_;
    output_.report.nanoseconds = (reads_objects ? cpu
                                  : parser_     ? std::max(cpu, output_.time / 3)
                                                : output_.time)
                                     .count();
    output_.report.unpacked_bytes = std::max(steps_.bytes(), output_.results.size());
    output_.report.wanted_nanoseconds =
        reads_objects || std::ranges::any_of(bound_.plan.steps, &SentStep::wants_large_blocks)
            ? kLongestBlock.count()
            : kWorkForPartial.count() * static_cast<std::int64_t>(steps_.most_partials());
    output_.work = steps_.work();
    // Results prove that this worker can run the user's functions: see CallEvidence.
    if (!output_.results.empty()) task_context().evidence.has_returned = true;
  }

 private:
  // The result of parse(). kNone means that no further record is available, and kBusy that the reader must be called
  // again. Parsing continues after kBad, but not after kUnreadable.
  enum class Record : std::uint8_t { kNone, kGood, kBad, kUnreadable, kBusy };

  bool is_at_limit() const {
    return (records_ % kRecordsBetweenClocks == 0 && (LoopTurn::now() > deadline_ || stop_.stop_requested())) ||
           steps_.bytes() > kMostResultBytesOfBlock;
  }

  // Reads one range of bytes in chunks. The bytes have either come with the task, or the worker reads them from the
  // file. `is_unseen` tells the source that this worker does not see the file.
  void read_block(const BlockStage::Input& input, const std::string& notes) {
    const Split& split = input.head.splits.at(0);
    const std::shared_ptr<InputFile> file = split.is_sent ? nullptr : open_range(split, input.head.folder);
    output_.report.is_unseen = !split.is_sent && !file;
    if (output_.report.is_unseen) return;
    path_ = split.path;
    begin_parser(notes);
    for (std::uint64_t left = file ? split.count : input.bytes.size(); left > 0;) {
      const auto most = static_cast<std::size_t>(std::min<std::uint64_t>(left, InputFile::kChunkBytes));
      const std::string_view bytes =
          file ? read_chunk(*file, most) : input.bytes.substr(input.bytes.size() - left, most);
      left -= bytes.size();
      if (bytes.empty() || !take(bytes, left == 0)) break;
    }
    end_part();
  }

  // Each run is from one partition, which has its own watermark. So no part has records of two runs.
  void read_runs(const BlockStage::Input& input) {
    std::string_view bytes = input.bytes;
    for (const BlockHead::Run& run : input.head.runs) {
      if (is_at_limit() || run.bytes > bytes.size()) return;
      begin_parser(run.notes);
      steps_.begin_run();
      take(bytes.substr(0, run.bytes), true);
      bytes.remove_prefix(run.bytes);
      end_part();
      output_.report.split_ends.push_back({output_.report.parts.size()});
    }
  }

  void begin_parser(const std::string& notes) {
    parser_ = setup_->parser_for(path_);
    parser_->begin_block(notes);
    last_ = parser_->progress();
    appended_ = used_ = 0;
  }

  // Reads the splits in order until a limit is reached. `is_unseen` stays true unless the worker sees one of their
  // files.
  void read_splits(const BlockStage::Input& input) {
    output_.report.is_unseen = true;
    SplitFiles files(*setup_, input.head, input.bytes);
    for (const Split& split : input.head.splits) {
      if (is_at_limit() || !output_.report.storage_error.empty()) return;
      std::shared_ptr<InputFile> file = files.next();
      const bool is_open = file && open(split, file);
      if (is_open) {
        file = reader_->file;
        reader_->rows->expect_until(files.end_of_records());
      }
      const bool ends_file = is_open && read_split(split);
      end_part();
      output_.report.split_ends.push_back({output_.report.parts.size(), ends_file});
      if (file) output_.report.storage_error = storage_error_of(*file);
    }
  }

  // Returns no bytes if the file cannot be read. The source then reads the rest of the block, and reports the error.
  std::string_view read_chunk(InputFile& file, std::size_t most) {
    try {
      return file.read(most);
    } catch (const FileError&) {
      output_.report.storage_error = storage_error_of(file);
      return {};
    }
  }

  // Makes reader_ stand at the first record of the split. Returns false if that fails.
  bool open(const Split& split, const std::shared_ptr<InputFile>& file) {
    output_.report.is_unseen = false;
    path_ = split.path;
    last_.lines = line_ = split.first + 1;
    warnings_ = 0;
    try {
      const QuietParsing quiet(warnings_);
      reader_ = bound_.readers.take(split);
      if (!reader_) {
        reader_ = std::make_unique<PausedReaders::Reader>(
            PausedReaders::Reader{{split.path, split.version}, setup_, open_reader(*setup_, file), file});
      }
      if (split.first > reader_->rest.first) reader_->rows->skip(split.first - reader_->rest.first);
    } catch (const Error&) {
      return false;
    }
    if (split.first > 0) warnings_ = 0;  // These warnings belong to the start of the file.
    return true;
  }

  // Returns true at the end of the file, unless the source must get there itself to log a warning.
  // Processes the records of the split, in batches if the reader can peek, and otherwise one by one. If the split ends
  // before its file does, the reader is paused for a later task (paused_readers.hpp).
  bool read_split(const Split& split) {
    std::uint64_t done = 0;
    while (done < split.count && !is_at_limit()) {
      const std::size_t peeked = std::min<std::uint64_t>(peek(*reader_->rows), split.count - done);
      const Record record = peeked > 0 ? Record::kGood : parse();
      if (record == Record::kBusy) continue;
      if (record == Record::kNone || record == Record::kUnreadable) return record == Record::kNone && warnings_ == 0;
      // The reported time omits the skipping to the task's first record, because smaller splits would not shorten it.
      if (done == 0 && split.first > 0 && appended_ == 0) begin_ = std::chrono::steady_clock::now();
      if (peeked == 0) take_parsed(record);
      done += peeked > 0 ? take_peeked(*reader_->rows, peeked) : 1;
    }
    reader_->rest.first = split.first + done;
    if (split.count != Split::kAll && done > 0) bound_.readers.put(std::move(reader_));
    return false;
  }

  // Parses the next bytes of the block, and processes their records. Returns false if the source must read the rest,
  // for example because the records have changed the state of the parser. No part may end between \r and \n, so a final
  // \r waits for the next call.
  bool take(std::string_view bytes, bool is_last) {
    const bool had_return = std::exchange(has_return_, !is_last && bytes.ends_with('\r'));
    if (has_return_) bytes.remove_suffix(1);
    try {
      const QuietParsing quiet(warnings_);
      if (had_return) parser_->append("\r");
      parser_->append(bytes);
    } catch (const Error&) {
      return false;
    }
    appended_ += bytes.size() + (had_return ? 1 : 0);
    // `changes` differs when the parser's state may no longer match the notes with which the block has begun.
    if (parser_->progress().changes != last_.changes) return false;
    while (!is_at_limit()) {
      if (take_peeked(*parser_, peek(*parser_)) > 0) continue;
      const Record record = parse();
      const FileParser::Progress now = parser_->progress();
      if (record == Record::kUnreadable || now.changes != last_.changes) return false;
      if (record == Record::kNone) return now.unused_bytes < kMostUnusedBytes;
      take_parsed(record);
    }
    return false;
  }

  // Parses several records into batch_ without moving past them, and returns their number. Returns 0 if the next record
  // needs parse(), for example because a warning is pending, which belongs to that record.
  std::size_t peek(BatchReader& reader) { return batch_.is_cut() || warnings_ > 0 ? 0 : reader.peek(batch_); }

  // Processes the records that peek() has parsed, until a limit is reached. Returns how many it has taken.
  std::size_t take_peeked(BatchReader& reader, std::size_t records) {
    std::size_t counted = 0;
    // Moves the reader to the record `end`, and adds the records since the last call to a part. Good records are
    // counted in bulk, so a failed record first needs a call for the good ones before it.
    const auto count_until = [&](std::size_t end, bool are_done) {
      if (end == counted) return;
      reader.advance(end - counted);
      count(are_done, end - std::exchange(counted, end));
    };
    std::size_t taken = 0;
    const std::uint64_t first_line = parser_ ? parser_->next_line() : batch_.first_line();
    while (taken < records) {
      line_ = first_line + taken;
      const bool is_done = apply(batch_[taken++]);
      if (!is_done) count_until(taken - 1, true);
      if (!is_done || steps_.is_part_full()) count_until(taken, is_done);
      if (is_at_limit()) break;
    }
    count_until(taken, true);
    return taken;
  }

  // Processes and counts the record of parse(). A bad record, or one with a warning, is left to the source.
  void take_parsed(Record record) {
    count(std::exchange(warnings_, 0) == 0 && record == Record::kGood && apply(batch_[0]), 1);
  }

  // Passes a record through the steps. Returns false if the source must read that record itself.
  bool apply(void* record) {
    if (++records_ <= shown_) return false;
    setup_->file_name.set(record, path_);
    Value value;
    value.refer_to(record);
    return steps_.add(value, line_);
  }

  // Parses one record into batch_[0], and sets line_ if that succeeds.
  Record parse() {
    void* const record = batch_.fresh(1)[0];
    try {
      const QuietParsing quiet(warnings_);
      using Is = Found::Kind;
      const Found found =
          reader_ ? reader_->rows->next(record) : Found{parser_->next(record) ? Is::kElement : Is::kNothing};
      if (found.call != nullptr) found.call->wait();
      if (found.kind != Is::kElement) return found ? Record::kBusy : Record::kNone;
      if (found.failure != nullptr) return Record::kBad;
      line_ = reader_ ? found.line : parser_->record_line();
      return Record::kGood;
    } catch (const FileError&) {
      return Record::kUnreadable;
    } catch (const UnreadableFile&) {
      return Record::kUnreadable;
    } catch (const Error&) {
      return Record::kBad;
    }
  }

  // Adds the records, and the bytes since the last call, to the open part. If `is_done` differs from that of the open
  // part, a new part begins first.
  void count(bool is_done, std::size_t records) {
    const FileParser::Progress now = parser_ ? parser_->progress() : FileParser::Progress{0, line_, 0};
    if (!parser_) appended_ += records;  // Without a parser, each record counts as a byte.
    if (is_done != part_.is_done && part_.bytes > 0) end_part();
    const std::uint64_t used = appended_ - now.unused_bytes;
    if (part_.records == 0) part_.first_line = last_.lines;
    part_.is_done = is_done;
    part_.bytes += used - std::exchange(used_, used);
    part_.lines += now.lines - std::exchange(last_, now).lines;
    part_.records += records;
    if (steps_.is_part_full()) end_part();
  }

  // Adds the open part to the report. Only a done part takes the results from steps_. When another part ends, steps_
  // already has the results of the next good record, and they belong to the next part.
  void end_part() {
    if (part_.is_done) {
      steps_.end_part(output_.results);
      part_.result_bytes = output_.results.size() - std::exchange(results_before_, output_.results.size());
    }
    if (part_.bytes > 0) output_.report.parts.push_back(part_);
    part_ = {};
  }

  const BoundBlock& bound_;
  RecordBatch& batch_;
  BlockStage::Output& output_;
  StepRunner steps_;
  std::chrono::steady_clock::time_point begin_ = std::chrono::steady_clock::now();
  const std::chrono::nanoseconds cpu_before_ = cpu_time_of_thread();
  std::chrono::nanoseconds deadline_{};
  std::stop_token stop_;  // Only the long tasks of objects end early when they are cancelled.
  std::shared_ptr<FileSetup> setup_;
  std::string path_;
  std::unique_ptr<FileParser> parser_;
  std::unique_ptr<PausedReaders::Reader> reader_;  // Splits of records have a reader instead of a parser.

  // The parser has got `appended_` bytes, and `used_` of them belong to parts already.
  std::uint64_t appended_ = 0;
  std::uint64_t used_ = 0;
  // take() has held back a final \r.
  bool has_return_ = false;
  // This is how far the parser had come at the last count().
  FileParser::Progress last_{};
  // This counts the parser's suppressed warnings. The source must read a record with a warning, in order to log it.
  std::size_t warnings_ = 0;
  std::size_t records_ = 0;
  // So many first records are left to the source: see kShownRecords.
  std::size_t shown_ = 0;
  std::uint64_t line_ = 0;  // This is the line of the last record.

  // This is the open part. The finished parts have the first `results_before_` bytes of the results.
  BlockReport::Part part_;
  std::size_t results_before_ = 0;
};

// Reports the calls of the running stage to the dashboard, and corrects its measured time by `longer`.
void tell_meter(std::size_t calls, std::chrono::nanoseconds longer) {
  StageMeter* const meter = task_context().meter;
  if (meter == nullptr) return;
  meter->took(calls, 0);
  meter->took_longer(longer);
}

}  // namespace

// Decodes the plan, and finds the code of each user function in it. Only the first stage of a task has constants.
std::shared_ptr<const void> BlockStage::bind(std::string_view constants, std::string& error) {
  if (constants.empty()) return nullptr;
  keep_memory_of_blocks();
  auto bound = std::make_shared<BoundBlock>();
  error = decode_error(constants, bound->plan);
  for (const SentStage& sent : bound->plan.stages) {
    if (!error.empty()) break;
    const Stage stage{sent.module, sent.offset, "", sent.function, sent.signature, sent.constants};
    const absl::StatusOr<BoundPlan> function = BoundPlan::bind({&stage, 1});
    if (function.ok()) bound->steps.push_back(function->steps().front());
    error = std::string(function.status().message());
  }
  return bound;
}

void BlockStage::prepare(const void* bound) {
  if (bound == nullptr) return;
  for (const BoundPlan::Step& step : static_cast<const BoundBlock*>(bound)->steps) {
    if (step.entry->prepare != nullptr) step.entry->prepare(step.bound.get());
  }
}

void BlockStage::decode(Decoder& input, Value& value) {
  auto& block = value.emplace<Input>();
  if (input.read(block.head)) input.view(block.bytes);
}

// The time of the whole block is measured for the first stage. So this function subtracts the times of the later
// functions, and the first function keeps the time for parsing and aggregating.
void BlockStage::run(const void* bound, Value& value, RecordBatch& batch, Encode encode_record) {
  Output output;
  BlockRun(*static_cast<const BoundBlock*>(bound), batch, encode_record, output).run(value.get<Input>());
  std::chrono::nanoseconds left = output.time;
  for (std::size_t i = 1; i < output.work.size(); ++i)
    left -= output.work[i].time = std::min(output.work[i].time, left);
  if (!output.work.empty()) tell_meter(output.work[0].calls, left - output.time);
  value.emplace<Output>(std::move(output));
}

void BlockStage::tally(Value& value) {
  auto& output = value.get<Output>();
  if (output.tallied >= output.work.size()) return;
  const StepRunner::Work& work = output.work[output.tallied++];
  tell_meter(work.calls, work.time);
}

void BlockStage::encode(const Value& value, std::string& output) {
  penstock::encode(value.get<Output>().report, output);
  penstock::encode(value.get<Output>().results, output);
}

}  // namespace penstock::detail
