// Uploads the complete files of a sink, and completes these uploads after their snapshot.
#include "runtime/formats/rolled/uploads.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <ctime>
#include <future>
#include <map>
#include <optional>
#include <utility>

#include "penstock/log.hpp"
#include "penstock/loop.hpp"
#include "runtime/files/background_call.hpp"
#include "runtime/files/file_identity.hpp"
#include "runtime/state/may_persist.hpp"
#include "runtime/state/random_id.hpp"

namespace penstock::detail::rolling {
namespace {

constexpr std::size_t kMostRequestsAtOnce = 32;
// This is the longest wait for requests that only help, and without which the sink also works.
constexpr std::chrono::seconds kPatienceForExtras{3};
// Rules that abort old uploads count in days. So no rule has ended a younger upload that has vanished.
constexpr std::chrono::hours kShortestLifeOfUpload{23};

// Calls `each` for all indexes below `count`, several at a time. After an error, it begins no further call.
void request_together(std::size_t count, bool may_start_threads, absl::FunctionRef<void(std::size_t)> each) {
  std::atomic<std::size_t> next{0};
  const auto serve = [&] {
    try {
      for (std::size_t index = 0; (index = next++) < count;) each(index);
    } catch (...) {
      next = count;
      throw;
    }
  };
  std::vector<std::future<void>> threads;
  while (may_start_threads && threads.size() + 1 < std::min(count, kMostRequestsAtOnce))
    threads.push_back(std::async(std::launch::async | std::launch::deferred, serve));
  serve();
  for (std::future<void>& thread : threads) thread.get();
}

// Returns the indexes of the builds or moves of each name. The parts of one name must keep their order.
template <class Step>
std::vector<std::vector<std::size_t>> indexes_by_name(const std::vector<Step>& steps) {
  std::map<std::string_view, std::size_t> positions;
  std::vector<std::vector<std::size_t>> indexes;
  for (std::size_t index = 0; index < steps.size(); ++index) {
    const auto [position, is_new] = positions.try_emplace(steps[index].name, indexes.size());
    if (is_new) indexes.emplace_back();
    indexes[position->second].push_back(index);
  }
  return indexes;
}

[[noreturn]] void refuse_existing_object(const std::string& path) {
  throw Error(
      "'" + path +
      "' exists, and nothing can be appended to an object. Set {.truncate = true} to replace it, or use rolled()");
}

// Returns whether the sink of a single file may overwrite the object that has its path.
bool may_overwrite(const DiskWork::Objects& objects, const std::optional<ObjectInfo>& present) {
  return objects.may_replace || (present && present->mark.starts_with(objects.sink_id));
}

// Returns whether the sink may write the part with this number.
bool is_free_object(const DiskWork::Objects& objects, const std::string& name, std::uint64_t number,
                    const std::stop_token& stop) {
  const std::string path = objects.pattern.path_of(name, number);
  const std::optional<ObjectInfo> present = object_store().head(path, stop);
  if (!present || !objects.is_whole_file || number > 1) return !present;
  if (may_overwrite(objects, present)) return true;
  refuse_existing_object(path);
}

// Returns a free number after `last` that follows a used one. Earlier jobs may have left thousands of parts, so it takes
// doubling steps over them, and then bisects.
std::uint64_t free_number_after(std::uint64_t last, absl::FunctionRef<bool(std::uint64_t)> is_free) {
  constexpr std::uint64_t kLongestStep = std::uint64_t{1} << 40;
  std::uint64_t step = 1;
  for (; !is_free(last + step); step *= 2) {
    if (step == kLongestStep) throw Error("the server claims to have an object of each name. Check AWS_ENDPOINT_URL");
    last += step;
  }
  while ((step /= 2) > 0) {
    if (!is_free(last + step)) last += step;
  }
  return last + 1;
}

// Gives the builds of one name their numbers. A part that is built again keeps its number, if that is still free.
void choose_numbers(DiskWork& work, const std::vector<std::size_t>& indexes, const std::stop_token& stop) {
  std::uint64_t last = work.builds[indexes.front()].last_number;
  for (const std::size_t index : indexes) {
    DiskWork::Build& build = work.builds[index];
    const auto is_free = [&](std::uint64_t number) {
      if (is_free_object(*work.objects, build.name, number, stop)) return true;
      build.foreign = number;
      return false;
    };
    if (build.number == 0 || !is_free(build.number)) last = build.number = free_number_after(last, is_free);
  }
}

// Writes the file of an object that may be lost beside the hidden folder, and returns its path.
std::string keep_local_copy(const DiskWork& work, const DiskWork::Move& move, const RolledFormat& format,
                            const std::stop_token& stop) {
  DiskFile copy(work.folder.parent_path() / (".unconfirmed-" + random_id(16)), kCreating, S_IRUSR | S_IWUSR);
  work.write({.last = move.last}, copy, format, stop);
  copy.sync();
  sync_folder(work.folder.parent_path());
  return copy.path();
}

// Publishes one upload, or finds out that it was published before.
class Completer {
 public:
  Completer(const DiskWork& work, const DiskWork::Move& move, absl::FunctionRef<std::string()> keep_copy,
            const std::stop_token& stop)
      : work_(work),
        move_(move),
        keep_copy_(keep_copy),
        upload_(*move.upload),
        stop_(stop),
        receipt_(path_in(work.folder, move.file)) {}

  Moved run() {
    if (stage() == Stage::kPublished) return Moved::kDone;
    const Moved moved = publish();
    note(moved == Moved::kDone ? Stage::kPublished : Stage::kUploaded);
    // The sink of a single file now stops, so it cannot leave this upload to its next attempt.
    if (moved == Moved::kNameIsTaken && move_.replaces) store_.abort(upload_, stop_);
    if (has_claimed_name_) store_.check_exclusion(upload_, stop_);
    return moved;
  }

 private:
  // These values are the sizes of a receipt.
  enum class Stage : std::uint8_t { kUploaded = 0, kCompleting = 1, kPublished = 2 };

  Moved publish() {
    const std::optional<ObjectInfo> present = store_.head(upload_.path, stop_);
    if (present && present->mark == upload_.mark) return Moved::kDone;
    if (has_published_former()) return Moved::kDone;
    if (!store_.is_open(upload_, stop_)) return judge_vanished();
    // The program may have got another bucket or folder since the upload.
    if (upload_.path != move_.to.native()) return Moved::kSourceIsMissing;
    const bool overwrites = move_.replaces && may_overwrite(*work_.objects, present);
    // The completion checks this too, but some servers ignore its condition.
    if (present && !overwrites) return Moved::kNameIsTaken;
    using enum ObjectStore::Completion;
    const ObjectStore::Completion result = complete(overwrites);
    has_claimed_name_ = result == kDone && !overwrites;
    if (result == kNoUpload) return judge_vanished();
    if (result == kDone || is_present(upload_)) return Moved::kDone;
    return result == kNameIsTaken ? Moved::kNameIsTaken : Moved::kSourceIsMissing;
  }

  ObjectStore::Completion complete(bool overwrites) {
    note(Stage::kCompleting);
    confirm_lease();
    try {
      return store_.complete(upload_, overwrites, stop_);
    } catch (const Error& error) {
      // After a refusal, the upload may expire before somebody restarts the job. That must leave no doubt.
      if (!error.is_outage() && store_.is_open(upload_, stop_)) note(Stage::kUploaded);
      throw;
    }
  }

  // Ends the earlier upload of a file that was built again. A delayed request may have completed it meanwhile.
  bool has_published_former() {
    if (!move_.former) return false;
    confirm_lease();
    if (!is_present(*move_.former)) store_.abort(*move_.former, stop_);
    if (!is_present(*move_.former)) return false;
    note(Stage::kPublished);
    store_.abort(upload_, stop_);
    return true;
  }

  // Decides about an upload that is no longer open. A single file may simply be written again.
  Moved judge_vanished() {
    if (is_present(upload_)) return Moved::kDone;
    const std::optional<Stage> now = stage();
    if (now == Stage::kUploaded || move_.replaces) return Moved::kSourceIsMissing;
    const std::string doubt =
        "the sink got no answer when it published '" + upload_.path + "', and that object is missing now. ";
    if (now == Stage::kCompleting &&
        std::chrono::seconds(std::time(nullptr) - move_.uploaded_at) > kShortestLifeOfUpload) {
      throw Error(doubt +
                  "Either another program has taken it away, or its upload has expired. In the first case, delete '" +
                  receipt_.string() + "'. To write the object again, make that file empty");
    }
    log(LogLevel::kWarning, "stream",
        doubt + "It counts as taken away by another program. If no program does that, upload its copy '" +
            keep_copy_() + "'");
    return Moved::kDone;
  }

  bool is_present(const ObjectUpload& upload) {
    const std::optional<ObjectInfo> object = store_.head(upload.path, stop_);
    return object && object->mark == upload.mark;
  }

  // Returns nothing if the receipt is missing.
  std::optional<Stage> stage() const {
    if (!is_taken(receipt_)) return std::nullopt;
    const std::uint64_t size = DiskFile(receipt_, O_RDONLY).size();
    return size <= static_cast<std::uint64_t>(Stage::kPublished) ? static_cast<Stage>(size) : Stage::kCompleting;
  }

  void note(Stage now) const {
    confirm_lease();
    const DiskFile receipt(receipt_, O_WRONLY | O_CREAT);
    receipt.truncate(static_cast<std::uint64_t>(now));
    receipt.sync();
  }

  void confirm_lease() const {
    if (work_.lease) work_.lease->confirm();
  }

  const DiskWork& work_;
  const DiskWork::Move& move_;
  const absl::FunctionRef<std::string()> keep_copy_;
  const ObjectUpload& upload_;
  const std::stop_token& stop_;
  const std::filesystem::path receipt_;
  ObjectStore& store_ = object_store();
  bool has_claimed_name_ = false;  // This call has published the object on the condition that its name is free.
};

}  // namespace

std::filesystem::path spool_root_for_objects(const std::string* state_file) {
  const auto setting = [](const char* name, const std::filesystem::path& usual) {
    const char* const value = std::getenv(name);
    return value != nullptr && *value != '\0' ? value : usual;
  };
  const std::filesystem::path usual =
      state_file != nullptr ? std::filesystem::path(*state_file).parent_path() : setting("TMPDIR", "/tmp");
  return real_path(setting("PENSTOCK_SPOOL_DIR", usual));
}

void check_uploads_to(const std::string& path, bool may_replace) {
  if (Loop::current() != nullptr) return;
  BackgroundCall call([&](const std::stop_token& stop) {
    object_store().check_upload(path, stop);
    // Each sink looks its names up later, so this also checks that permission.
    const std::optional<ObjectInfo> present = object_store().head(path, stop);
    // An object with a mark may be of an earlier run, which only the state can tell.
    if (present && !may_replace && (present->mark.empty() || &penstock_may_persist == nullptr))
      refuse_existing_object(path);
  });
  try {
    if (call.wait_for(kPatienceForExtras)) call.get();
  } catch (const Error& error) {
    if (!error.is_outage()) throw;
  }
}

void upload_builds(DiskWork& work, const RolledFormat& format, const std::stop_token& stop) {
  // The numbers come first, so that an outage is noticed before the files are written.
  const auto names = indexes_by_name(work.builds);
  request_together(names.size(), work.may_start_threads,
                   [&](std::size_t name) { choose_numbers(work, names[name], stop); });
  for (const DiskWork::Build& build : work.builds) {
    DiskFile file(path_in(work.folder, build.file), kCreating);
    work.write(build, file, format, stop);
    file.close();
  }
  try {
    request_together(work.builds.size(), work.may_start_threads, [&](std::size_t index) {
      DiskWork::Build& build = work.builds[index];
      const DiskFile file(path_in(work.folder, build.file), O_RDWR);
      build.uploaded_at = std::time(nullptr);
      build.upload = std::make_shared<const ObjectUpload>(
          object_store().upload(work.objects->pattern.path_of(build.name, build.number), file,
                                work.objects->sink_id + '-' + random_id(16), stop));
      file.truncate(0);  // the file becomes the receipt
      file.sync();
    });
  } catch (...) {
    // No snapshot will know these uploads, and they cost money until they are aborted.
    BackgroundCall([&work](const std::stop_token& impatient) {
      request_together(work.builds.size(), true, [&](std::size_t index) {
        if (const auto& upload = work.builds[index].upload) object_store().abort(*upload, impatient);
      });
    }).wait_for(kPatienceForExtras);
    throw;
  }
}

void complete_moves(DiskWork& work, const RolledFormat& format, const std::stop_token& stop) {
  std::vector<Moved> moved(work.moves.size());
  Mutex encoding;  // The encoders of one format are not thread-safe.
  const auto names = indexes_by_name(work.moves);
  request_together(names.size(), work.may_start_threads, [&](std::size_t name) {
    for (const std::size_t index : names[name]) {
      const auto keep = [&] {
        const MutexLock one_at_a_time(encoding);
        return keep_local_copy(work, work.moves[index], format, stop);
      };
      moved[index] = Completer(work, work.moves[index], keep, stop).run();
    }
  });
  work.moved = std::move(moved);
}

bool is_object_of(const std::string& sink_id, const std::string& path) {
  const std::optional<ObjectInfo> object = object_store().head(path, {});
  return object && object->mark.starts_with(sink_id + '-');
}

void remove_objects(const std::vector<std::string>& paths) {
  request_together(paths.size(), true, [&paths](std::size_t index) { object_store().remove(paths[index], {}); });
}

}  // namespace penstock::detail::rolling
