// Checks who may read a file with a private key, so that Penstock can warn if the key is exposed. The TLS connectors
// and the access files of a cluster share this check.
#pragma once

#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <string>

namespace penstock::detail {

// Returns a warning if other users may read the file, and otherwise an empty string.
inline std::string key_file_warning(const std::string& path) {
  struct stat file {};
  if (path.starts_with("/proc/") || stat(path.c_str(), &file) != 0) return "";
  // A group is the usual way to give a service the key of another owner.
  if ((file.st_mode & (file.st_uid == geteuid() ? S_IRGRP | S_IROTH : S_IROTH)) == 0) return "";
  // Kubernetes and Docker mount secrets like this. Only the container sees them, and chmod cannot change them.
  struct statfs mount {};
  if (statfs(path.c_str(), &mount) == 0 && mount.f_type == TMPFS_MAGIC && (mount.f_flags & ST_RDONLY) != 0) return "";
  return "other users can read the key in " + path + ". Run `chmod 600` on this file";
}

}  // namespace penstock::detail
