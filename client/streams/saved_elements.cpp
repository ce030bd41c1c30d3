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

void SavedElements::save(const RemoteElement& element, SavedState& saved) const {
  saved.number(static_cast<std::uint64_t>(element.ticket.stamp().time));
  saved.number(element.ticket.origin().key);
  const Cell& cell = *element.cell;
  if (cell.settled() && cell.outcome().kept.empty() && !is_outage(in_persisted_graph(cell.outcome().error))) {
    std::string text = saved_text_of(cell.outcome());
    return saved.text(text);
  }
  // The ticket keeps an early end from cancelling the task. Its token may block, which the thread of the connection
  // must not.
  when_here(form_.port, element.cell,
            [later = snapshot_of(saved).deferred_text(), ticket = element.ticket,
             loop = form_.port->loop()](const CellPtr& here) mutable {
              loop->post([last = std::move(ticket)] {});
              const std::exception_ptr error = in_persisted_graph(here->outcome().error);
              is_outage(error) ? later.fail("an element has no value: " + Failure{error, ""}.message())
                               : later.set(saved_text_of(here->outcome()));
            });
}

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
  if (holds_slots()) element.ticket = Room::create(form_.gate)->admit(stamp, origin);
  return element;
}

}  // namespace penstock::detail
