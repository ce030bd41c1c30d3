// Moves the data of one client of from_tcp() or from_websocket() into the stream. These clients send without waiting
// for an answer to each element, and would not learn of a loss. So everything that has arrived is delivered, even after
// a stop().
//
// A derived class reads *pieces* from its protocol, such as a chunk of bytes or a WebSocket message. This base class
// turns them into *letters*, the batches of elements and errors that the source's coroutine takes from its Mailbox
// (mailbox.hpp) and emits.
#pragma once

#include "runtime/connectors/net/server_source.hpp"
#include "runtime/connectors/net/wakeup.hpp"

#include <cstddef>
#include <deque>
#include <memory>
#include <string>

namespace penstock::net {

// Stores the pieces of data that a derived class reads, and passes them to the source's Mailbox as letters. A letter
// holds the elements and errors of one piece, or of all waiting pieces if the source is durable. At most one letter of
// a connection is in the mailbox, and reading pauses while too many bytes wait. Use it on the loop's thread.
class ReadingConnection : public Connection, public std::enable_shared_from_this<ReadingConnection> {
 public:
  // `subject`, such as "from_tcp(): 10.0.0.5:41234", begins messages.
  ReadingConnection(std::shared_ptr<Channel> channel, std::string subject, Post<std::string> post);

  // The server calls these functions of Connection. serve() runs until the connection ends, and close() ends it at
  // once. At stop(), finish() asks the peer to stop sending, and stop_waiting() follows if the peer takes too long.
  boost::asio::awaitable<void> serve() final;
  void close() final;
  void finish() final;
  void stop_waiting() final;

 protected:
  using Letter = Mailbox<std::string>::Letter;

  // Reads until the connection ends, or until keep() returns false.
  virtual boost::asio::awaitable<void> read() = 0;
  // Adds the elements and errors of the next piece to the letter.
  virtual void unpack(std::string piece, Letter& letter) = 0;
  // Tells the peer to stop sending, without ending read().
  virtual void say_goodbye() = 0;
  // Closes the connection in the way that its protocol demands.
  virtual void hang_up() = 0;
  // Returns whether the peer sends elements again if the connection ends before they are confirmed.
  virtual bool peer_resends() const { return false; }

  // Stores a piece, and waits until at most `ahead` bytes are undelivered. Returns whether to read more.
  boost::asio::awaitable<bool> keep(std::string piece, std::size_t ahead);
  Channel& channel() const { return *channel_; }
  bool finishing() const { return finishing_; }
  const std::string& subject() const { return subject_; }
  Mailbox<std::string>& post() const { return *post_; }

 private:
  void post_next();
  void store_all();

  const std::shared_ptr<Channel> channel_;
  const std::string subject_;
  const Post<std::string> post_;
  Wakeup wake_;
  std::deque<std::string> pieces_;
  std::size_t bytes_ = 0;  // the size of the pieces, and of the letter in the mailbox
  std::size_t bytes_after_stop_ = 0;
  bool posted_ = false;     // whether the mailbox has a letter of this connection
  bool reading_ = true;     // read() has not returned yet
  bool finishing_ = false;  // finish() was called
  bool closed_ = false;
};

}  // namespace penstock::net
