// Saves the elements of distributed streams that local nodes store, such as those in a window.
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
