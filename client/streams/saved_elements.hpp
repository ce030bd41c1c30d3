// Lets snapshots include the elements that wait in a window or a join between scatter() and gather(). These are the
// ordinary local nodes, but they store RemoteElements, whose values may still be computed or stored on a worker. A
// local node cannot save those itself. So it asks the node before it, which inherits from SavedElements
// (remote_nodes.hpp).
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "client/streams/scatter_gate.hpp"
#include "penstock/detail/remote_element.hpp"
#include "penstock/saved_state.hpp"

namespace penstock::detail {

// An element with its encoded key, for local nodes with keys.
struct KeyedElement {
  std::string key;
  RemoteElement element;
};
template <>
inline constexpr bool kRetriable<KeyedElement> = false;
template <>
inline constexpr bool kIsEncodedElement<KeyedElement> = true;

// Describes the elements of one stream, as far as saving and loading them needs it.
struct ElementForm {
  PortPtr port;
  std::shared_ptr<ScatterGate> gate;  // null if the elements give up their slots
  // Returns the text that describes the encoding of the element's type.
  std::string (*signature)();
  std::string (*key_signature)() = nullptr;  // set for a KeyedElement
};

// A base class of the nodes before local nodes, which saves and loads the elements that these store. An element is
// saved as its value or its error, so the snapshot stays open until the values have come to the client.
class SavedElements : public EncodedElements {
 public:
  explicit SavedElements(ElementForm form) : form_(std::move(form)) {}

  std::string element_signature() const final { return form_.signature(); }
  std::string key_signature() const final { return form_.key_signature != nullptr ? form_.key_signature() : ""; }
  // Saves or loads one element, depending on `saved`. `element` points to a KeyedElement if the form has a key
  // signature, and otherwise to a RemoteElement. `slot` identifies the element's type for SavedState::upgraded().
  void transfer(void* element, SavedState& saved, std::size_t slot) final;

 protected:
  ~SavedElements() = default;
  const ElementForm& form() const { return form_; }
  bool holds_slots() const { return form_.gate != nullptr; }

 private:
  void save(const RemoteElement& element, SavedState& saved) const;
  RemoteElement load(SavedState& saved, std::size_t slot) const;

  const ElementForm form_;
};

}  // namespace penstock::detail
