// SQLite makes four system calls for each page of a snapshot: two write it to the log, at an odd offset, and two copy
// it into the file. With many keys, these calls cost more than the encoding of the state. This file has a *VFS*, which
// is SQLite's interface to files, that joins neighbouring reads and writes. The files get the same bytes in the same
// order, and have all of them before each sync.
#pragma once

namespace penstock::detail {

// Registers the VFS at the first call, and returns its name. Other users of SQLite in the program keep their default.
// The function is thread-safe.
//
// A connection needs `locking_mode = EXCLUSIVE`, because the VFS has no shared memory. To write, it also needs
// `synchronous = FULL`, because only the sync of a commit writes its last bytes and reports their errors.
//
// The VFS takes no locks, so the caller must exclude all other users of the file, as StateFile does.
const char* buffered_vfs();

}  // namespace penstock::detail
