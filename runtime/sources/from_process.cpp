#include "penstock/sources/from_process.hpp"

#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include <asio/cancellation_state.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <asio/post.hpp>
#include <asio/this_coro.hpp>
#include <cerrno>
#include <exception>
#include <memory>
#include <system_error>

#include "penstock/sources/from_coroutine.hpp"
#include "runtime/files/readable.hpp"
#include "runtime/process/child_process.hpp"
#include "runtime/sources/emit_lines.hpp"

namespace penstock {
namespace {

using Out = Emitter<std::string>;
constexpr std::size_t kChunkBytes = std::size_t{64} << 10;

struct Command {
  detail::ChildCommand child;
  FromProcessOptions options;
};

// Names the program, and the source if it has a name. The arguments may be passwords.
std::string subject_of(const Out& out, const detail::ChildCommand& command) {
  return command.text() + (out.node().life()->is_named() ? " of the source '" + out.node().name() + "'" : "");
}

[[noreturn]] void cannot_start(const Out& out, const detail::ChildCommand& command, std::string why) {
  std::error_code ignored;
  if (command.working_directory && !std::filesystem::is_directory(*command.working_directory, ignored)) {
    why += " (is working_directory '" + command.working_directory->string() + "' a folder?)";
  }
  throw Error("from_process(): cannot start " + subject_of(out, command) + ": " + why);
}

// If SIGCHLD is ignored, the kernel reaps children itself and their exit status is lost.
const detail::ChildCommand& waitable(const Out& out, const detail::ChildCommand& command) {
  struct sigaction action {};
  ::sigaction(SIGCHLD, nullptr, &action);
  if (action.sa_handler != SIG_IGN && (action.sa_flags & SA_NOCLDWAIT) == 0) return command;
  cannot_start(out, command,
               "this program ignores SIGCHLD, so the exit status of the command would be lost; set SIGCHLD to SIG_DFL");
}

// One run of the child process.
class Run {
 public:
  Run(Out out, const Command& command) try
      : out_(out),
        options_(command.options),
        child_(waitable(out, command.child)),
        output_(out.executor(), child_.take_output()),
        exit_(out.executor(), child_.take_exit()),
        splitter_("from_process(" + subject_of(out, command.child) + ")", options_.delimiter, options_.max_line_bytes) {
  } catch (const std::system_error& error) {
    cannot_start(out, command.child, error.code().message());
  }

  // Emits all lines until the child exits. Returns a description of a bad exit status, or "".
  asio::awaitable<std::string> emit_all() {
    std::exception_ptr stopped;
    try {
      for (;;) {
        // Checked before reading, so that output written before the exit is still read.
        const bool exited = has_exited();
        const bool any = co_await emit_some();
        if (!any && exited) break;
        if (!any) co_await change(!exited, {});
      }
      co_await detail::emit_rest(out_, splitter_);
    } catch (...) {
      stopped = std::current_exception();
    }
    if (stopped) {
      // A stop must not cancel this, because the child has to be reaped.
      co_await asio::this_coro::reset_cancellation_state(asio::disable_cancellation());
      co_await end();
      std::rethrow_exception(stopped);
    }
    child_.signal_group(SIGTERM);
    co_return child_.reap().failure();
  }

 private:
  enum class Got { kBytes, kNothing, kEnd };

  // Reads one chunk and emits its lines. Returns whether there was any output.
  asio::awaitable<bool> emit_some() {
    const Got got = read();
    if (got == Got::kBytes) {
      splitter_.append(bytes());
      // Output without a line end never suspends in emit_lines(), so let the loop run other work here.
      out_.node().set_is_behind(true);
      co_await asio::post(out_.executor(), asio::use_awaitable);
      out_.node().set_is_behind(false);
      co_await detail::emit_lines(out_, splitter_);
    }
    co_return got == Got::kBytes;
  }

  Got read() {
    if (at_end_) return Got::kEnd;
    chunk_.resize(kChunkBytes);
    for (;;) {
      const auto got = ::read(output_.native_handle(), chunk_.data(), chunk_.size());
      if (got > 0) {
        size_ = static_cast<std::size_t>(got);
        return Got::kBytes;
      }
      if (got < 0 && errno == EINTR) continue;
      if (got < 0 && (errno == EAGAIN || errno == EWOULDBLOCK)) return Got::kNothing;
      at_end_ = true;
      return Got::kEnd;
    }
  }
  std::string_view bytes() const { return {chunk_.data(), size_}; }

  bool has_exited() {
    pollfd exit{exit_.native_handle(), POLLIN, 0};
    while (::poll(&exit, 1, 0) < 0 && errno == EINTR) {
    }
    return exit.revents != 0;
  }

  // Terminates the child after a stop or an error.
  asio::awaitable<void> end() {
    child_.signal_group(SIGTERM);
    const auto loop = out_.loop();
    const TimePoint deadline = loop->now() + options_.kill_after;
    // Members of its process group may still hold the output open, so wait for the end of the output too.
    for (;;) {
      const bool exited = has_exited();
      const Got got = read();
      const Duration left = deadline - loop->now();
      if ((exited && got == Got::kEnd) || left <= Duration::zero()) break;
      if (got == Got::kBytes) {
        co_await asio::post(out_.executor(), asio::use_awaitable);
      } else {
        co_await change(!exited, left);
      }
    }
    child_.signal_group(SIGKILL);
    while (!has_exited()) co_await until_exited();
    child_.reap();
  }

  // Waits for output, for its end, or for the exit. Descriptors at their end stay readable, so those already seen are
  // left out.
  asio::awaitable<void> change(bool or_exit, std::optional<Duration> longest) {
    std::vector<asio::posix::stream_descriptor*> descriptors;
    if (!at_end_) descriptors.push_back(&output_);
    if (or_exit) descriptors.push_back(&exit_);
    return detail::until_readable(out_.loop(), std::move(descriptors), longest);
  }

  asio::awaitable<void> until_exited() {
    return detail::until_readable(out_.loop(), std::vector<asio::posix::stream_descriptor*>{&exit_}, {});
  }

  const Out out_;
  const FromProcessOptions& options_;
  detail::ChildProcess child_;
  asio::posix::stream_descriptor output_;
  asio::posix::stream_descriptor exit_;
  detail::LineSplitter splitter_;
  std::vector<char> chunk_;
  std::size_t size_ = 0;
  bool at_end_ = false;
};

// Returns when the process is not to be restarted.
asio::awaitable<void> emit_process(Out out, std::shared_ptr<const Command> command) {
  const auto& [child, options] = *command;
  detail::Backoff backoff(options.reconnect);
  for (;;) {
    const TimePoint started = out.loop()->now();
    std::optional<Run> run;
    try {
      run.emplace(out, *command);
    } catch (const Error&) {
      if (!options.restart) throw;
      out.report(std::current_exception());
    }
    if (run) {
      out.node().set_is_behind(false);
      const std::string problem = co_await run->emit_all();
      if (!options.restart && problem.empty()) co_return;
      const std::string text = subject_of(out, child) + " " + (problem.empty() ? "exited with status 0" : problem);
      if (!options.restart) throw Error("from_process(): " + text);
      detail::notice(options.reconnect, "from_process()", text + "; restarting it");
      run.reset();
      if (out.loop()->now() - started >= options.reconnect.longest_pause) backoff.connected();
    }
    out.node().set_is_behind(true);  // no child reads the input
    co_await out.pause(backoff.next());
  }
}

}  // namespace

Source<std::string> from_process(std::vector<std::string> command, FromProcessOptions options) {
  if (command.empty() || command.front().empty()) {
    throw Error("from_process(): the command is empty: give the program and its arguments");
  }
  options.kill_after.not_negative("from_process(): kill_after");
  detail::check_reconnect("from_process()", options.reconnect);
  detail::LineSplitter("from_process()", options.delimiter, options.max_line_bytes);  // checks the options
  const LoopRef loop = std::exchange(options.loop, {});
  const bool finite = !options.restart;
  detail::ChildCommand child{std::move(command), options.working_directory, options.environment, options.kill_after};
  auto shared = std::make_shared<const Command>(Command{std::move(child), std::move(options)});
  return detail::make_coroutine_source<std::string>(
      "from_process", [shared](Out out) { return emit_process(out, shared); },
      {.loop = loop, .finite = finite, .facts = {.may_be_endless = true}});
}

}  // namespace penstock
