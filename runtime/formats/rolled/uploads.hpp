// Publishes the files of rolled output as objects, each exactly once. An object cannot be renamed. So a file is staged
// as a multipart upload at its final path, and completing that upload is the commit. Like a rename, it works only once,
// even if a consumer has taken the object away.
//
// An upload that has vanished may have been completed or aborted, and the storage does not tell which. So the staged
// file stays in the hidden folder without its content, as a *receipt*: its size says how far the publishing has come.
#pragma once

#include <filesystem>
#include <stop_token>
#include <string>
#include <vector>

#include "runtime/formats/rolled/publisher.hpp"

namespace penstock::detail::rolling {

// Returns the local folder in which a sink of objects has its hidden folder. `state_file` is null without persist(),
// and empty if the state is on a server.
std::filesystem::path spool_root_for_objects(const std::string* state_file);

// Throws Error if the storage refuses uploads to this path, so that a job does not learn that only at its end. It
// ignores an outage, waits only for some seconds, and does nothing on the thread of a loop.
void check_uploads_to(const std::string& path, bool may_replace);

// The following functions block, and throw like an ObjectStore.

// Does the builds of the work: it chooses their numbers, and writes and uploads their files.
void upload_builds(DiskWork& work, const RolledFormat& format, const std::stop_token& stop);
// Does the moves of the work. After an error, all of them may be repeated.
void complete_moves(DiskWork& work, const RolledFormat& format, const std::stop_token& stop);
// Returns whether the object exists, and the sink with this ID has written it.
bool is_object_of(const std::string& sink_id, const std::string& path);
void remove_objects(const std::vector<std::string>& paths);

}  // namespace penstock::detail::rolling
