// Saves and loads the unfinished files of a Dataset, and removes its published files for a fresh start.
#include <unistd.h>

#include <algorithm>
#include <set>

#include "penstock/detail/state/shard_keys.hpp"
#include "penstock/error.hpp"
#include "runtime/formats/rolled/dataset.hpp"
#include "runtime/formats/rolled/uploads.hpp"
#include "runtime/state/reshard/reshard_spec.hpp"
#include "runtime/state/restore_access.hpp"
#include "runtime/state/snapshot_access.hpp"
#include "runtime/state/state_context.hpp"
#include "runtime/state/state_spec.hpp"

namespace penstock::detail::rolling {
namespace {

// Saves or loads an upload, which may be null.
void transfer_upload(SavedState& saved, std::shared_ptr<const ObjectUpload>& upload) {
  if (!saved.flag(upload != nullptr)) return;
  ObjectUpload own = upload ? *upload : ObjectUpload();
  for (std::string* const text : {&own.path, &own.id, &own.mark}) saved.text(*text);
  own.etags.resize(saved.count(own.etags.size()));
  for (std::string& etag : own.etags) saved.text(etag);
  saved.require(is_object_path(own.path));
  if (saved.is_loading()) upload = std::make_shared<const ObjectUpload>(std::move(own));
}

// Saves or loads a part.
void transfer_part(SavedState& saved, Part& part, bool is_object) {
  saved.text(part.name);
  saved.text(part.keys);
  saved.numbers(part.period.start, part.period.end, part.rows, part.bytes, part.first_segment, part.last.segment,
                part.last.offset, part.is_closed, part.staged, part.number);
  if (!is_object) return;
  transfer_upload(saved, part.upload);
  transfer_upload(saved, part.former);
  saved.numbers(part.uploaded_at);
  saved.require(part.staged == 0 || part.upload != nullptr);
}

// Removes the spool that a shard had before the number of shards changed. All files of such a shard are published.
void drop_former_spool(SavedState& saved, const std::filesystem::path& root) {
  Spool spool(root);
  spool.saves(saved);
  restore_of(saved).when_accepted([folder = spool.folder()] {
    std::error_code ignored;
    std::filesystem::remove_all(folder, ignored);
  });
}

}  // namespace

void Dataset::saves(SavedState& saved) {
  saved.setting("output", is_of_objects() ? "rolled objects, format 1" : "rolled files, format 1");
  if (is_describing(saved)) saved.needs_local_files(spool_root(saved));
  if ((saved.is_loading() || (saved.is_saving() && snapshot_of(saved).is_first())) && spool_.empty())
    spool_.set_root(spool_root(saved));
  if (StateSpec* const spec = spec_of(saved)) spec->files.push_back({.path = pattern_.example(), .is_output = true});
  // remove_published() uses this position to check that an old state belongs to the same folder.
  if (saved.is_saving()) snapshot_of(saved).set_position(place_of_root(context_of(saved)));
  if (saved.is_saving() && snapshot_of(saved).is_first()) begin_run(saved);
  std::string layout = layout_;
  saved.text(layout);
  // The number of shards may change only while no file is unfinished. Each new shard then *merges* the states of all
  // former ones, of which it needs only the numbers of their files.
  if (!target_.is_whole_file) offer_reshard_mode(saved, ReshardMode::kMerged);
  if (!parts_.empty()) delay_reshard(saved, "has files to publish");
  is_merging(saved) ? drop_former_spool(saved, spool_root(saved)) : spool_.saves(saved);
  numbers_.saves(saved);
  const auto write = [&](Part* part) {
    saved.number(part->id);
    transfer_part(saved, *part, is_of_objects());
  };
  // `write` saves one part, and the last argument loads one.
  table_.saves(saved, parts_.size(), write, [&] {
    const auto [entry, is_new] = parts_.try_emplace(saved.number(0));
    saved.require(is_new);
    entry->second.id = entry->first;
    entry->second.saved.emplace(table_, &entry->second);
    transfer_part(saved, entry->second, is_of_objects());
  });
  if (saved.is_loading()) resume(saved, layout);
}

std::filesystem::path Dataset::spool_root(const SavedState& saved) const {
  return is_of_objects() ? spool_root_for_objects(&context_of(saved).state_file) : pattern_.root();
}

// Returns the folder of the dataset relative to the state file, so the result stays the same if the whole job is moved.
std::string Dataset::place_of_root(const StateContext& context) const {
  if (context.state_file.empty() || is_of_objects()) return pattern_.root();
  return pattern_.root().lexically_relative(std::filesystem::path(context.state_file).parent_path());
}

// This function reads the start of the state that saves() has written, so both must agree.
bool Dataset::remove_published(SavedState& old) {
  std::string layout;
  old.text(layout);
  // With another folder or pattern, the old names would lead to other files.
  const std::string_view place = restore_of(old).position();
  if (!layout.starts_with("'" + pattern_.below_root() + "' in ") ||
      (!place.empty() && place != place_of_root(context_of(old))))
    return false;
  Spool spool(spool_root(old));
  spool.saves(old);
  PartNumbers numbers;
  numbers.saves(old);
  if (old.shard().count > 1) pattern_.set_shard(old.shard().index);
  std::set<std::filesystem::path> folders;
  std::vector<std::string> objects;
  const auto remove = [&](const std::string& name, std::uint64_t number) {
    // A damaged state must not remove a file outside of the dataset.
    old.require(std::ranges::count(name, '\0') == 1 && !name.starts_with('/') &&
                ("/" + name).find("/../") == std::string::npos);
    std::filesystem::path path = pattern_.path_of(name, number);
    if (is_of_objects()) return objects.push_back(path);
    std::error_code error;
    if (std::filesystem::remove(path, error)) {
      for (auto depth = std::ranges::count(name, '/'); depth > 0; --depth) folders.insert(path = path.parent_path());
    }
    if (error) throw Unavailable("cannot remove '" + path.string() + "': " + error.message());
  };
  const bool knows_all = numbers.each_own(remove);
  if (is_of_objects() && target_.is_whole_file) {
    // A single object stays until the new job has succeeded, if that job may replace it and it has no further parts.
    // Otherwise only its mark tells whose it is, because totals appear after the last snapshot.
    std::erase(objects, pattern_.example().string());
    const bool stays = target_.may_replace && objects.empty();
    if (!stays && is_object_of(spool.id(), pattern_.example())) objects.push_back(pattern_.example());
  }
  remove_objects(objects);
  // The reverse order removes inner folders before their parents.
  for (auto folder = folders.rbegin(); folder != folders.rend(); ++folder) {
    if (::rmdir(folder->c_str()) != 0) sync_folder(*folder);  // the folder has other files
  }
  std::error_code ignored;
  std::filesystem::remove_all(spool.folder(), ignored);
  sync_folder(spool_root(old));
  return knows_all;
}

// Checks the loaded parts, and puts each into the list for its state.
void Dataset::resume(SavedState& saved, const std::string& saved_layout) {
  if (!parts_.empty() && saved_layout != layout_) {
    throw Error("it writes " + layout_ + ", but its incomplete files are " + saved_layout +
                ". Let the old program complete them" + (target_.is_whole_file ? "" : ", which it does at Ctrl-C"));
  }
  try {
    spool_.check_files();
  } catch (const Error& error) {
    if (!is_of_objects()) throw;
    throw Error(error.what() + std::string(", or set PENSTOCK_SPOOL_DIR to the folder that has this hidden folder"));
  }
  for (auto& [id, part] : parts_) {
    saved.require(spool_.has(part.first_segment) && spool_.has(part.last.segment) &&
                  std::ranges::count(part.name, '\0') == 1);
    spool_.pin(part.first_segment);
    all_bytes_ += part.bytes;
    part.opened = sink_.loop()->now();
    part.save = 1;  // a staged part waits for the first snapshot of this run
    if (part.staged != 0) {
      staged_.push_back(&part);
    } else if (part.is_closed) {
      close(part);
    } else {
      saved.require(open_.add(part));
    }
  }
}

// Runs at the first snapshot of a run. It plans to delete the files that earlier runs have left in the hidden folder.
void Dataset::begin_run(SavedState& saved) {
  lease_ = context_of(saved).lease;
  if (saved.shard().count > 1) pattern_.set_shard(saved.shard().index);
  std::set<WorkFile> left = spool_.begin_run();
  for (const Part* const part : staged_) left.erase(part->staged);
  for (const WorkFile file : left) unused_.emplace_back(1, file);
}

}  // namespace penstock::detail::rolling
