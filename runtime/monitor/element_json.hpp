// Writes elements and keys as JSON for show_elements, with the descriptions of their types that a program has anyway.
#pragma once

#include <any>
#include <atomic>
#include <cstddef>
#include <string>
#include <string_view>
#include <typeinfo>

namespace penstock::detail {

// Longer JSON is cut, and ends with an ellipsis.
inline constexpr std::size_t kLongestShownJson = 1000;

inline constexpr std::string_view kHiddenView = R"("<std::string_view>")";

// Refers to an element of any type without owning it. It has an address, a std::any, or neither if the element is not
// known.
struct ElementView {
  static ElementView of(const std::any& element) { return {&element.type(), nullptr, &element, true}; }

  const std::type_info* type = &typeid(void);
  const void* address = nullptr;
  const std::any* any = nullptr;
  // It is set after a user function has run, because that may have freed the text of a std::string_view.
  bool hides_views = false;
};

// The library of formats installs such a writer. The writer returns false for an unknown type, and may stop after
// kLongestShownJson bytes.
using ElementWriter = bool (*)(const ElementView& element, std::string& out);
std::atomic<ElementWriter>& element_writer();

// Returns the JSON of an element. A type without a description gives its name, such as "<Order>". An unknown element
// gives an empty text.
std::string json_of_element(const ElementView& element);
// Returns the JSON of a value that codec.hpp has encoded. `bytes` may be only the start of the encoding. A struct
// becomes an array, and a custom encoding becomes hexadecimal digits.
std::string json_of_encoded(std::string_view signature, std::string_view bytes);

// These functions quote a text as a JSON string. Invalid UTF-8 becomes U+FFFD.
void write_json_string(std::string_view text, std::string& out);
std::string json_string(std::string_view text);

}  // namespace penstock::detail
