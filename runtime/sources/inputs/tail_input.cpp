// Lets a source such as from_textfile() follow a log that grows and is rotated, for the option tail. The class Tail of
// tail.hpp reads the files, but does not wait for new lines. This file wraps it in a FileInput, which emits its
// elements, waits for changes of the files, and saves the position.
#include <mutex>
#include <vector>

#include "penstock/saved_state.hpp"
#include "runtime/files/change_watch.hpp"
#include "runtime/sources/inputs/file_input.hpp"
#include "runtime/sources/inputs/unread_bytes.hpp"
#include "runtime/sources/tail/tail.hpp"

namespace penstock::detail {
namespace {

// Calls Tail::look() once in each interval while the elements of a tail are being emitted. Otherwise a slow stream
// could give the log time to be rotated and deleted unseen. If the stream makes the source wait, a timer makes the
// call. If the stream blocks the loop, no timer can fire, so next() makes the call.
class Lookout {
 public:
  Lookout(std::shared_ptr<Loop> loop, Tail& tail, Duration interval)
      : loop_(std::move(loop)), tail_(tail), interval_(interval) {
    plan();
  }
  ~Lookout() { loop_->cancel(timer_); }
  Lookout(const Lookout&) = delete;
  Lookout& operator=(const Lookout&) = delete;

  Found next(void* element) {
    if (loop_->now() >= due_) look();
    return tail_.next(element);
  }

 private:
  void look() {
    loop_->cancel(timer_);
    tail_.look();
    plan();
  }
  void plan() {
    due_ = loop_->now() + interval_;
    timer_ = loop_->call_at(due_, [this] { look(); });
  }

  const std::shared_ptr<Loop> loop_;
  Tail& tail_;
  const Duration interval_;
  TimePoint due_;
  Loop::Timer timer_;
};

// Drives a Tail on the loop of the source: it emits the lines that are there, reads more, and waits for a change of the
// files. The Tail is made at the first start, or from a snapshot.
class TailInput final : public FileInput {
 public:
  using FileInput::FileInput;

  void open() override {
    std::call_once(opened_, [this] {
      if (!tail_) tail_ = std::make_unique<Tail>(setup_);
    });
  }

  asio::awaitable<void> emit() override {
    const auto loop = source_.context().domain->shared_loop();
    const auto without_looking = [this](void* element) { return tail_->next(element); };
    ChangeWait changes(loop, tail_->watch());
    // Each round emits the lines that the parser has, and reads one more chunk. If there is none, it waits for a
    // change.
    for (;;) {
      {
        Lookout lookout(loop, *tail_, setup_.poll_interval);
        const auto looking = [&lookout](void* element) { return lookout.next(element); };
        co_await source_.emit_all(looking);
      }
      // While the tail switches files, its position does not fit the emitted elements, so no snapshot may save it.
      source_.set_position_is_pending(false);
      const auto idle = tail_->read(loop->now());
      source_.set_position_is_pending(tail_->is_switching());
      // `idle` is the longest time to wait, and is set only if there was nothing to read.
      if (idle) {
        // A parser that looks ahead may still hold elements back. pause() makes it release them before the wait.
        tail_->pause();
        co_await source_.emit_all(without_looking);
        source_.set_is_behind(tail_->has_unread_files());
        co_await changes.wait(*idle);
        source_.set_is_behind(true);
      } else {
        co_await yield_to(*loop);
      }
    }
  }

  void saves(SavedState& saved) override {
    if (saved.is_loading()) {
      tail_ = std::make_unique<Tail>(setup_, load_files(saved, setup_));
      return;
    }
    if (saved.is_saving()) open();
    save_files(saved, setup_, tail_ ? tail_->files() : std::vector<OpenFile>());
  }

  // The usual test passes when the source has caught up, which may never happen with a busy log. So this test also
  // passes when the bytes that the files have now were emitted.
  PresentInput present_input(PresentInput usual) override {
    if (!tail_) return usual;
    return {[has_caught_up = std::move(usual.is_read), are_read = tail_->present_bytes()] {
      return has_caught_up() || are_read();
    }};
  }

  OriginId origin_of(std::uint64_t line, std::uint64_t count) override { return tail_->origin_of(unit(), line, count); }
  void note_lag() override { source_.set_lag(unread_bytes_of(tail_->all_files())); }
  std::optional<Bytes> progress() const override { return progress_of(tail_->all_files(), 0); }

 private:
  std::once_flag opened_;
  std::unique_ptr<Tail> tail_;
};

}  // namespace

std::unique_ptr<FileInput> make_tail_input(FileSource& source, const FileSetup& setup) {
  return std::make_unique<TailInput>(source, setup);
}

}  // namespace penstock::detail
