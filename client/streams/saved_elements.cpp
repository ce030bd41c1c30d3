// Saves and loads the elements that wait in a window or a join between scatter() and gather(). If the value of such an
// element is still on a worker, the snapshot waits until that value has come to the client.
#include "client/streams/saved_elements.hpp"

#include "client/streams/outages.hpp"
#include "client/streams/remote_outcome.hpp"
#include "client/streams/room.hpp"
#include "penstock/failure.hpp"
#include "runtime/state/restore_access.hpp"
#include "runtime/state/snapshot_access.hpp"

namespace penstock::detail {
namespace {

// One of these letters comes before the saved value or error message.
constexpr char kSavedValue = 'v';
constexpr char kSavedError = 'e';

std::string saved_text_of(const Outcome& outcome) {
  return outcome.error ? kSavedError + Failure{outcome.error, ""}.message()
                       : kSavedValue + std::string(outcome.bytes());
}

}  // namespace

void SavedElements::transfer(void* element, SavedState& saved, std::size_t slot) {
  auto* const keyed = form_.key_signature != nullptr ? static_cast<KeyedElement*>(element) : nullptr;
  if (keyed != nullptr) saved.text(keyed->key);
  RemoteElement& remote = keyed != nullptr ? keyed->element : *static_cast<RemoteElement*>(element);
  if (saved.is_loading()) {
    remote = load(saved, slot);
  } else {
    save(remote, saved);
  }
}

// Saves the element's event time, the hash of its key, and its value or error. An *outage*, an error that is not the
// element's fault, makes the snapshot fail instead, so that a restart computes the element again.
void SavedElements::save(const RemoteElement& element, SavedState& saved) const {
  saved.number(static_cast<std::uint64_t>(element.ticket.stamp().time));
  saved.number(element.ticket.origin().key);
  const Cell& cell = *element.cell;
  // `kept` lists the parts of the value that are stored on workers. Without any, the whole value is here.
  if (cell.settled() && cell.outcome().kept.empty() && !is_outage(in_persisted_graph(cell.outcome().error))) {
    std::string text = saved_text_of(cell.outcome());
    return saved.text(text);
  }
  // Otherwise the snapshot gets its text when the value is here. Until then, the copy of the ticket keeps an early end
  // of the stream from cancelling the task.
  when_here(form_.port, element.cell,
            [later = snapshot_of(saved).deferred_text(), ticket = element.ticket,
             loop = form_.port->loop()](const CellPtr& here) mutable {
              // This empty handler only destroys the ticket on the loop. Releasing the ticket's token may block, and
              // this callback may run on the thread of the connection, which must not block.
              loop->post([last = std::move(ticket)] {});
              const std::exception_ptr error = in_persisted_graph(here->outcome().error);
              if (is_outage(error)) {
                later.fail("an element has no value: " + Failure{error, ""}.message());
              } else {
                later.set(saved_text_of(here->outcome()));
              }
            });
}

// Reads what save() has written. The argument of number() matters only for saving.
RemoteElement SavedElements::load(SavedState& saved, std::size_t slot) const {
  const Stamp stamp({}, static_cast<EventNanos>(saved.number(0)));
  const Origin origin{saved.number(0)};
  std::string text;
  saved.text(text);
  if (text.empty()) restore_of(saved).reject();
  RemoteElement element;
  element.cell = text.front() == kSavedError
                     ? failed_cell(std::make_exception_ptr(Error(text.substr(1))))
                     : std::make_shared<Cell>(Outcome{saved.upgraded(slot, text.substr(1)), nullptr, {}});
  // A Room gives the element a slot even if the in-flight limit is reached, because loading must not wait.
  if (holds_slots()) element.ticket = Room::create(form_.gate)->admit(stamp, origin);
  return element;
}

}  // namespace penstock::detail
