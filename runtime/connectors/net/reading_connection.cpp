// Passes the data of one client of from_tcp() or from_websocket() to the source, and pauses reading while the stream is
// too slow. A *piece* is the result of one read, and a *letter* is a batch of elements in the source's mailbox.
#include "runtime/connectors/net/reading_connection.hpp"

#include <utility>

#include "penstock/error.hpp"
#include "penstock/log.hpp"

namespace penstock::net {
namespace {

// With the defaults of Linux, the buffers of sender and receiver hold up to 10 MiB.
// So after stop(), a connection reads at most this much, which covers all data that was already in flight.
constexpr std::size_t kMaxBytesAfterStop = std::size_t{16} << 20;
constexpr std::size_t kBytesPerPiece = 32;  // added to each piece, so that empty messages count too

}  // namespace

ReadingConnection::ReadingConnection(std::shared_ptr<Channel> channel, std::string subject, Post<std::string> post)
    : channel_(std::move(channel)), subject_(std::move(subject)), post_(std::move(post)) {}

boost::asio::awaitable<void> ReadingConnection::serve() {
  try {
    co_await read();
  } catch (const boost::system::system_error&) {  // the connection has ended
  }
  // Deliver the pieces that are left, and wait until the source has taken the last letter.
  reading_ = false;
  post_next();
  while (posted_ && !closed_) co_await wake_.wait();
}

void ReadingConnection::close() {
  closed_ = true;
  wake_.notify();
  if (post_->is_durable() && bytes_ > 0) channel_->close();  // an answer would confirm what is not on the disk
  hang_up();
}

void ReadingConnection::finish() {
  finishing_ = true;
  wake_.notify();
  say_goodbye();
}

// After the shutdown, reads return the data that has arrived, and then the end.
void ReadingConnection::stop_waiting() {
  boost::system::error_code ignored;
  channel_->socket().shutdown(tcp::socket::shutdown_both, ignored);
}

boost::asio::awaitable<bool> ReadingConnection::keep(std::string piece, std::size_t ahead) {
  bytes_ += piece.size() + kBytesPerPiece;
  if (finishing_) bytes_after_stop_ += piece.size() + kBytesPerPiece;
  pieces_.push_back(std::move(piece));
  post_next();
  while (bytes_ > ahead && !finishing_ && !closed_) co_await wake_.wait();
  if (bytes_after_stop_ <= kMaxBytesAfterStop) co_return !closed_;
  detail::log(LogLevel::kWarning, subject_, "sent more than 16 MiB after stop(); the rest is dropped");
  co_return false;
}

// Posts all pieces of a durable source as one letter, so that they share a sync of the journal. Until then, the peer
// gets no answer, because an answer confirms the pieces.
void ReadingConnection::store_all() {
  if (bytes_ == 0) return channel_->release_writes();
  channel_->hold_writes();
  if (posted_ || closed_) return;
  Letter letter;
  for (std::string& piece : std::exchange(pieces_, {})) unpack(std::move(piece), letter);
  letter.delivered = [self = shared_from_this(), bytes = bytes_](detail::Flight, const std::exception_ptr& failure) {
    self->posted_ = false;
    if (failure) return self->close();
    self->bytes_ -= bytes;
    self->store_all();
    self->wake_.notify();
  };
  posted_ = true;
  post_->put(std::move(letter));
}

// Posts the next piece that has elements or errors, unless the mailbox still has a letter of this connection.
void ReadingConnection::post_next() {
  if (post_->is_durable()) return store_all();
  if (finishing_ && reading_) return;  // the time for reading is short, and a slow function would use it up
  while (!posted_ && !closed_ && !pieces_.empty()) {
    const std::size_t bytes = pieces_.front().size() + kBytesPerPiece;
    Letter letter;
    unpack(std::move(pieces_.front()), letter);
    pieces_.pop_front();
    if (letter.values.empty() && letter.errors.empty()) {
      bytes_ -= bytes;
      continue;
    }
    letter.delivered = [self = shared_from_this(), bytes](detail::Flight, const std::exception_ptr& failure) {
      self->bytes_ -= bytes;
      self->posted_ = false;
      // If the elements have failed because of an outage, close without confirming them, so that the peer resends them.
      if (self->peer_resends() && is_outage(failure)) return self->close();
      self->post_next();
      self->wake_.notify();
    };
    posted_ = true;
    post_->put(std::move(letter));
  }
}

}  // namespace penstock::net
