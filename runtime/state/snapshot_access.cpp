// Implements the operations with which a node takes part in a snapshot beyond writing values, such as supplying a value
// later or learning of the commit. Most of them only leave a note in the node's NodeChanges for the writer.
#include "runtime/state/snapshot_access.hpp"

#include <exception>
#include <utility>

#include "penstock/detail/codec/encoding.hpp"
#include "runtime/state/saves_call.hpp"

namespace penstock::detail {

DeferredBytes::DeferredBytes(std::shared_ptr<OpenSnapshot> snapshot, StateBytes& in)
    : snapshot_(std::move(snapshot)), text_(std::make_shared<std::string>()) {
  in.gaps.push_back({in.bytes.size(), text_});
  snapshot_->add_part();
}

DeferredBytes::~DeferredBytes() {
  if (snapshot_) fail("its stream was destroyed");
}

void DeferredBytes::set(std::string text) {
  *text_ = std::move(text);
  std::exchange(snapshot_, nullptr)->finish_part();
}

void DeferredBytes::fail(const std::string& why) {
  snapshot_->abort(why);
  set("");
}

SnapshotAccess snapshot_of(SavedState& saved) { return SnapshotAccess(SavesCall::of(saved)); }

std::int64_t SnapshotAccess::barrier() const { return call_.barrier; }
bool SnapshotAccess::is_last() const { return call_.snapshot->is_last(); }

void SnapshotAccess::set_position(std::string text) const { call_.changes->position = std::move(text); }

DeferredBytes SnapshotAccess::deferred_text() const { return {call_.snapshot, *call_.out}; }

void SnapshotAccess::amendable_text(const std::string& text, std::function<std::optional<std::string>()> newer) const {
  std::string& out = call_.out->bytes;
  const std::size_t offset = out.size();
  encode(text, out);
  call_.changes->amend = [offset, size = out.size() - offset, newer = std::move(newer)](std::string& state) {
    const std::optional<std::string> replacement = newer();
    if (!replacement) return false;
    std::string bytes;
    encode(*replacement, bytes);
    state.replace(offset, size, bytes);
    return true;
  };
}

void SnapshotAccess::append_at_commit(std::function<std::string()> bytes) const {
  call_.changes->end_of_state = std::move(bytes);
}

void SnapshotAccess::set_mail(MailChanges mail) const { call_.changes->mail = std::move(mail); }

void SnapshotAccess::delay_reshard_until(const char* why, std::function<bool()> is_over) const {
  call_.changes->obstacle.delay = why;
  call_.changes->obstacle.is_over = std::move(is_over);
}

void SnapshotAccess::abort(const std::string& why) const { call_.snapshot->abort(why); }

// The Flight begins only when the snapshot is over. If it began now, drain() would wait for the snapshot, while the
// snapshot might wait for elements that in turn wait for that drain().
void SnapshotAccess::when_over(std::function<void(SnapshotResult)> notice) const {
  NodeBase& node = call_.node();
  call_.snapshot->add_notice([life = node.life(), weak = std::weak_ptr(node.context().domain->shared_loop()),
                              notice = std::move(notice)](SnapshotResult result) {
    const std::shared_ptr<Loop> loop = weak.lock();
    if (!loop) return;
    // The notice is dropped if the node is gone by then. The captured Flight makes drain() wait until the notice has
    // run.
    loop->post(WhileAlive(life, [life, notice, result, flight = Flight(life->graph())] {
      try {
        notice(result);
      } catch (...) {
        life->graph()->report(std::current_exception());
      }
    }));
  });
}

}  // namespace penstock::detail
