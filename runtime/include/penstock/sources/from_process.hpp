// from_process(command): runs a program and emits the lines that it writes to standard output, without the line ends.
//
//   child  -a\nb\n--c|      exits with status 0
//   out    -a,b-----c|
//
// start() starts the program as a child process. When the child exits with status 0, the stream ends after its last
// line, even if that line has no delimiter. drain() waits for the end. The source then sends SIGTERM to processes that
// the child left behind in its process group.
//
// With {.restart = true}, the stream never ends. The source restarts the program whenever it exits, after a pause. The
// pauses grow if the program keeps exiting early. on_notice is called at each restart.
//
// The source reads output only when all previous lines have been delivered. So if the stream is slow, the child blocks
// when it writes. At most one line and 64 KiB are in memory.
//
// stop(), close() and destroy() send SIGTERM to the process group of the child and discard its remaining output. After
// kill_after, they send SIGKILL to the processes that are left. A start() in the meantime waits for the end of the
// child. If the io_context of the loop is destroyed first, the child is killed immediately.
//
// The child reads /dev/null, shares standard error with this program, and inherits no other open files.
//
// If this program ends first, for example by Ctrl-C, a crash or SIGKILL, the process group gets the same two signals.
// A small /bin/sh process waits beside each child for this purpose. Processes that have left the group are not ended.
//
// Parameters:
// - command: the program and its arguments. No shell interprets them. The program is searched in PATH.
// - options.restart: restarts the program whenever it exits. Default: false.
// - options.reconnect: the pauses between restarts (reconnect.hpp). Default: 100 ms up to 10 s.
// - options.working_directory: the working directory of the program. Default: that of this program.
// - options.environment: additional environment variables, as pairs of name and value.
// - options.delimiter: ends a line. Default: "\n".
// - options.max_line_bytes: the length limit of a line, without the delimiter. Default: 1 MiB.
// - options.kill_after: the time between SIGTERM and SIGKILL. Default: 2 s.
// - options.loop: the loop that the source runs on. Default: the loop of the graph.
//
// Errors: from_process() throws Error for an empty command and for invalid options. The source's ErrorPolicy handles
// the following errors:
// - The program cannot be started, exits with a status other than 0, or is ended by a signal. The source then stops
//   until the next start(). With restart, an exit is not an error, and a program that cannot be started is tried again.
// - A line exceeds max_line_bytes. The source skips the line.
// - This program ignores SIGCHLD. No child can be started.
// - Another part of this program waits for all children with waitpid(-1) and takes the exit status away.
//
// Thread safety: from_process() may be called from any thread. The source runs on its loop and does not block it.
//
// Example:
//
//   auto lines = penstock::from_process({"journalctl", "--follow", "--output=json"}, {.restart = true});
//   lines.map(parse).sink(store);
//   lines.start();
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "penstock/reconnect.hpp"
#include "penstock/source.hpp"

namespace penstock {

// Options of from_process().
struct FromProcessOptions {
  // Restarts the program whenever it exits. Default: false.
  bool restart = false;
  // The pauses between restarts. Default: 100 ms up to 10 s.
  ReconnectOptions reconnect = {};
  // The working directory of the program. Default: that of this program.
  std::optional<std::string> working_directory = {};
  // Additional environment variables, as pairs of name and value.
  std::vector<std::pair<std::string, std::string>> environment = {};
  // Ends a line. At least one byte. Default: "\n".
  std::string delimiter = "\n";
  // The length limit of a line in bytes, without the delimiter. Longer lines are errors. Default: 1 MiB.
  Size max_line_bytes = 1 << 20;
  // The time between SIGTERM and SIGKILL when the source stops. Default: 2 s.
  Interval kill_after = std::chrono::seconds{2};
  // The loop that the source runs on. Default: the loop of the graph.
  LoopRef loop = {};
};

// Returns a source that runs a program and emits the lines of its standard output. start() starts the program.
Source<std::string> from_process(std::vector<std::string> command, FromProcessOptions options = {});

}  // namespace penstock
