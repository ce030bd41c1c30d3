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

// Refers to an element. It has an address, a std::any, or neither if the element is not known.
struct ElementView {
  static ElementView of(const std::any& element) { return {&element.type(), nullptr, &element, true}; }

  const std::type_info* type = &typeid(void);
  const void* address = nullptr;
  const std::any* any = nullptr;
  bool hides_views = false;  // a function has run, and may have freed the text of a std::string_view
};

// The library of formats sets it. It returns false for an unknown type, and may stop after kLongestShownJson bytes.
using ElementWriter = bool (*)(const ElementView& element, std::string& out);
std::atomic<ElementWriter>& element_writer();

// A type without a description gives its name, such as "<Order>". An unknown element gives an empty text.
std::string json_of_element(const ElementView& element);
// For the bytes of codec.hpp, or their start. A struct becomes an array, and a custom encoding becomes hexadecimal digits.
std::string json_of_encoded(std::string_view signature, std::string_view bytes);

// Invalid UTF-8 becomes U+FFFD.
void write_json_string(std::string_view text, std::string& out);
std::string json_string(std::string_view text);

}  // namespace penstock::detail
