// Reads and writes a TCP connection with or without TLS, so that the connectors for TCP, HTTP and WebSocket need not
// tell the two apart.
//
// Without TLS, reads and writes go directly to the socket. With TLS, receive() passes the socket's bytes to the
// TlsSession, and read_now() takes the decrypted ones. In the other direction, the session encrypts into output_, which
// send_output() passes to the socket. Reading can produce output too, so each read is followed by flush().
#include "runtime/connectors/net/channel.hpp"

#include "runtime/connectors/net/first_bytes.hpp"
#include "runtime/connectors/net/loop_executor.hpp"

#include <algorithm>
#include <array>
#include <boost/asio/post.hpp>
#include <boost/system/system_error.hpp>
#include <chrono>

namespace penstock::net {
namespace {

namespace errors = boost::asio::error;
using boost::system::error_code;

// With TLS, one write encrypts at most this many bytes. No more are gathered either.
constexpr std::size_t kBytesPerWrite = 64 * 1024;
// This limits the unsent output, because reading with TLS can produce answers, which a peer may never read.
constexpr std::size_t kMaxOutputBytes = 4 * kBytesPerWrite;
// A server usually shows that it has accepted the client's certificate by sending a session ticket. If none comes, the
// client waits this long for a refusal, and then assumes that it was accepted.
constexpr auto kRefusalTimeout = std::chrono::seconds{2};

error_code protocol_error() { return make_error_code(boost::system::errc::protocol_error); }

}  // namespace

Channel::Channel(tcp::socket socket, Role role, std::shared_ptr<connectors::TlsContext> tls)
    : socket_(std::move(socket)), role_(role), tls_(std::move(tls)), timer_(socket_.get_executor()) {}

boost::asio::awaitable<void> Channel::shake_hands() {
  socket_.non_blocking(true);
  if (!tls_) co_return;
  session_.emplace(tls_);
  // Each pass continues the handshake, sends its output, and waits for the peer's next bytes. into() stores the error
  // of a wait instead of throwing it.
  while (!established_) {
    established_ = session_->shake_hands();
    // end_writing() was called during the handshake, and can take effect only now.
    if (established_ && ending_) end_session();
    flush();
    if (established_) break;
    error_code error = session_->has_ended() ? protocol_error() : error_code();
    if (!error) co_await socket_.async_wait(tcp::socket::wait_read, into(error));
    if (!error) receive(error);
    if (!error || error == errors::would_block) continue;
    explain_handshake(error);
    throw boost::system::system_error(error);
  }
}

// Sets problem_ after a failed handshake. A server says nothing about a client that only disconnects, because health
// checks do that.
void Channel::explain_handshake(error_code error) {
  if (!problem().empty()) return;
  if (role_ == Role::server) {
    if (expired_) problem_ = "the client did not finish the TLS handshake within tls.handshake_timeout";
  } else {
    const bool was_cut = error == errors::operation_aborted || !socket_.is_open();
    problem_ = was_cut ? connectors::kSilentInHandshake : connectors::kClosedInHandshake;
  }
}

boost::asio::awaitable<void> Channel::wait_until_accepted() {
  if (!session_ || !session_->may_be_refused()) co_return;
  // After kRefusalTimeout, the timer ends the wait below. Its weak pointer has expired if this coroutine has returned.
  const auto overdue = std::make_shared<bool>(false);
  timer_.expires_after(kRefusalTimeout);
  timer_.async_wait([self = shared_from_this(), waiting = std::weak_ptr(overdue)](error_code error) {
    const auto flag = waiting.lock();
    if (error || !flag) return;
    *flag = true;
    self->socket_.cancel(error);
  });
  error_code error;
  for (;;) {
    // The data does not matter. Reading only makes the session process the server's ticket or its refusal.
    char byte = 0;
    read_now(boost::asio::buffer(&byte, 1), error);
    if (error != errors::would_block || !session_->may_be_refused() || *overdue) break;
    co_await socket_.async_wait(tcp::socket::wait_read, into(error));
  }
  expires_never();
  if (error && error != errors::would_block) throw boost::system::system_error(error);
}

std::string Channel::problem() const { return problem_.empty() && session_ ? session_->problem() : problem_; }

// ---- reading ----

void Channel::read(boost::asio::mutable_buffer buffer, Done done) {
  if (!tls_) {
    return socket_.async_read_some(buffer, [self = shared_from_this(), buffer, done = std::move(done)](
                                               error_code error, std::size_t size) mutable {
      const std::size_t bytes = self->inspect(buffer.data(), size, error);
      done(error, bytes);
    });
  }
  error_code error;
  const std::size_t bytes = buffer.size() == 0 ? 0 : read_now(buffer, error);
  if (error == errors::would_block) return read_later(buffer, std::move(done));
  boost::asio::post(get_executor(), [error, bytes, done = std::move(done)]() mutable { done(error, bytes); });
}

void Channel::read_later(boost::asio::mutable_buffer buffer, Done done) {
  socket_.async_wait(tcp::socket::wait_read,
                     [self = shared_from_this(), buffer, done = std::move(done)](error_code error) mutable {
                       const std::size_t bytes = error ? 0 : self->read_now(buffer, error);
                       if (error == errors::would_block) return self->read_later(buffer, std::move(done));
                       done(error, bytes);
                     });
}

// A connection that ends without the alert close_notify looks like any other end. That cannot shorten an element,
// because each of our protocols marks where an element ends.
std::size_t Channel::read_now(boost::asio::mutable_buffer buffer, error_code& error) {
  if (!tls_) return inspect(buffer.data(), socket_.read_some(buffer, error), error);
  error = socket_.is_open() ? error_code() : errors::operation_aborted;
  // Two reads complete any record. The limit keeps a peer that sends records without data from occupying the loop.
  for (int reads = 0; !error; ++reads) {
    const std::size_t bytes = session_->read(static_cast<char*>(buffer.data()), buffer.size());
    flush();
    if (bytes > 0) return bytes;
    if (session_->has_ended()) {
      error = session_->problem().empty() ? errors::eof : protocol_error();
    } else if (output_.size() > kMaxOutputBytes) {
      error = errors::no_buffer_space;
    } else if (reads == 2) {
      error = errors::would_block;
    } else {
      receive(error);
    }
  }
  return 0;
}

void Channel::receive(error_code& error) {
  std::array<char, 16 * 1024> bytes;
  const std::size_t size = inspect(bytes.data(), socket_.read_some(boost::asio::buffer(bytes), error), error);
  if (size > 0) session_->receive({bytes.data(), size});
}

// Checks the first bytes of the peer. Returns `size`, or closes the socket and returns 0 with an error if they show
// that only one side uses TLS.
std::size_t Channel::inspect(const void* data, std::size_t size, error_code& error) {
  if (size == 0 || std::exchange(inspected_, true)) return size;
  const std::string_view bytes(static_cast<const char*>(data), size);
  const auto mismatch =
      role_ == Role::server ? mismatch_at_server(bytes, uses_tls()) : mismatch_at_client(bytes, uses_tls());
  if (!mismatch) return size;
  problem_ = mismatch->problem;
  socket_.write_some(boost::asio::buffer(mismatch->answer), error);
  socket_.close(error);
  error = protocol_error();
  return 0;
}

// ---- writing ----

void Channel::gather_or_write(const Pieces& pieces, Done done) {
  const std::size_t all = boost::asio::buffer_size(pieces);
  if (gathers_writes_ && socket_.is_open() && gathered_.size() + all <= kBytesPerWrite) {
    for (const auto& piece : pieces) gathered_.append(static_cast<const char*>(piece.data()), piece.size());
    return boost::asio::post(get_executor(), [all, done = std::move(done)]() mutable { done(error_code(), all); });
  }
  if (gathered_.empty()) return write(pieces, std::move(done));
  Pieces both{boost::asio::buffer(gathered_)};
  both.insert(both.end(), pieces.begin(), pieces.end());
  write(both, [self = shared_from_this(), pieces, done = std::move(done)](error_code error, std::size_t bytes) mutable {
    if (error) return done(error, 0);
    const std::size_t earlier = self->gathered_.size();
    self->gathered_.erase(0, bytes);
    if (bytes > earlier) return done(error, bytes - earlier);
    self->gather_or_write(pieces, std::move(done));
  });
}

void Channel::release_writes() {
  holds_writes_ = false;
  if (auto held = std::exchange(held_write_, nullptr)) held();
}

void Channel::write(const Pieces& pieces, Done done) {
  if (holds_writes_ && socket_.is_open()) {
    held_write_ = [this, pieces, done = std::move(done)]() mutable { write(pieces, std::move(done)); };
    return;
  }
  const std::size_t all = boost::asio::buffer_size(pieces);
  // After a failed write, flush_then() sends nothing, and only reports the stored error.
  if (write_error_) return flush_then(all, std::move(done));
  if (!tls_) {
    // Asio would complete even a write that need not wait on the thread of its reactor.
    error_code error_now;
    if (const std::size_t bytes = socket_.write_some(pieces, error_now); error_now != errors::would_block) {
      return boost::asio::post(get_executor(),
                               [self = shared_from_this(), error_now, bytes, all, done = std::move(done)]() mutable {
                                 self->wrote(error_now, bytes, all, std::move(done));
                               });
    }
    return socket_.async_write_some(
        pieces, [self = shared_from_this(), all, done = std::move(done)](error_code error, std::size_t bytes) mutable {
          self->wrote(error, bytes, all, std::move(done));
        });
  }
  std::string text(std::min(all, kBytesPerWrite), '\0');  // small pieces share a record
  boost::asio::buffer_copy(boost::asio::buffer(text), pieces);
  if (!session_->write(text)) write_error_ = errors::broken_pipe;
  flush_then(text.size(), std::move(done));
}

// Completes a write of `bytes` out of `all` bytes. After read_to_the_end(), it hides that the peer has closed the
// connection.
void Channel::wrote(error_code error, std::size_t bytes, std::size_t all, Done done) {
  if (!error) return done(error, bytes);
  write_error_ = error;
  const bool peer_has_closed = error == errors::broken_pipe || error == errors::connection_reset;
  if (peer_has_closed && reads_to_the_end_) {
    done(error_code(), all);
  } else {
    done(error, 0);
  }
}

void Channel::write_now(std::string_view bytes) {
  if (!tls_) {
    error_code ignored;
    socket_.write_some(boost::asio::buffer(bytes), ignored);
  } else if (established_ && session_->write(bytes)) {
    flush();
  }
}

// Passes encrypted bytes to the operating system. Returns false if some must wait.
bool Channel::send_output() {
  if (session_) session_->take_output(output_);
  if (output_.empty()) return true;
  while (!output_.empty() && !write_error_) {
    error_code error;
    output_.erase(0, socket_.write_some(boost::asio::buffer(output_), error));
    if (error == errors::would_block) return false;
    write_error_ = error;
  }
  output_.clear();
  // After end_writing(), the alert that ends the TLS session has now left, so the socket's sending side can close.
  if (ending_ && established_) {
    error_code ignored;
    socket_.shutdown(tcp::socket::shutdown_send, ignored);
  }
  return true;
}

// Sends the encrypted output in the background.
void Channel::flush() {
  // Nothing more is needed if all output has left, or if an earlier call is already waiting for the socket.
  if (send_output() || std::exchange(flushing_, true)) return;
  flush_then(0, [this](error_code, std::size_t) { flushing_ = false; });
}

// Sends all encrypted output, waiting for the socket if necessary, and then reports `bytes` as written.
void Channel::flush_then(std::size_t bytes, Done done) {
  if (send_output()) {
    return boost::asio::post(
        get_executor(), [self = shared_from_this(), error = write_error_, bytes, done = std::move(done)]() mutable {
          self->wrote(error, bytes, bytes, std::move(done));
        });
  }
  socket_.async_wait(tcp::socket::wait_write,
                     [self = shared_from_this(), bytes, done = std::move(done)](error_code) mutable {
                       self->flush_then(bytes, std::move(done));  // the next write reports an error
                     });
}

// ---- closing ----

// If the handshake is still in progress, the sending side ends when it is complete. The client may already have sent
// data by then.
void Channel::end_writing() {
  ending_ = true;
  if (tls_) return end_session();
  error_code ignored;
  socket_.shutdown(tcp::socket::shutdown_send, ignored);
}

// Sends the alert close_notify, with which TLS ends the sending side.
void Channel::end_session() {
  if (!established_) return;
  session_->end_writing();
  flush();
}

void Channel::close() {
  end_session();
  expires_never();
  error_code ignored;
  socket_.close(ignored);
  release_writes();
}

void Channel::tear_down(Role role, absl::AnyInvocable<void(error_code)> done) {
  end_session();
  boost::beast::websocket::async_teardown(role, socket_, std::move(done));
}

void Channel::expires_after(Duration time) {
  timer_.expires_after(time);
  timer_.async_wait([weak = weak_from_this()](error_code error) {
    const auto self = weak.lock();
    // The time may have been changed after the timer expired.
    if (error || !self || self->timer_.expiry() > std::chrono::steady_clock::now()) return;
    self->expired_ = true;
    self->close();
  });
}

void Channel::expires_never() { timer_.expires_at(boost::asio::steady_timer::time_point::max()); }

}  // namespace penstock::net
