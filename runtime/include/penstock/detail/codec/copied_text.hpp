// The type that a node stores and emits if a function has given it a std::string_view or a const char*.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

namespace penstock::detail {

// Returns a copy that lasts until the program exits. If the copies have reached their limit, it returns `text` itself.
// Thread-safe.
const std::string& lasting_text(const std::string& text);

// A std::string that converts back to the view. A program whose function returns literals may keep that view for as
// long as it likes, so the conversion uses lasting_text().
template <class View>
class CopiedText : public std::string {
 public:
  CopiedText() = default;
  // NOLINTBEGIN(google-explicit-constructor): it stands in for these types
  CopiedText(std::string text) : std::string(std::move(text)) {}
  CopiedText(std::string_view text) : std::string(text) {}
  CopiedText(const char* text) : std::string(text_of(text)) {}

  operator std::string_view() const { return lasting_text(*this); }
  operator View() const
    requires(!std::is_same_v<View, std::string_view>)
  {
    if constexpr (std::is_pointer_v<View>) {
      return *this == nullptr ? nullptr : lasting_text(*this).c_str();
    } else {
      return View(lasting_text(*this).data(), size());
    }
  }
  // std::filesystem::path accepts no class that derives from std::string.
  template <class Path>
    requires std::is_same_v<decltype(Path::preferred_separator), const char>
  operator Path() const {
    return Path(static_cast<const std::string&>(*this));
  }
  // NOLINTEND(google-explicit-constructor)

  // Returns a view if the text stands for a view, and a string if it stands for a pointer.
  auto substr(std::size_t start = 0, std::size_t count = npos) const {
    if constexpr (std::is_pointer_v<View>) {
      return std::string::substr(start, count);
    } else {
      return View(lasting_text(*this).data(), size()).substr(start, count);
    }
  }

  friend bool operator==(const CopiedText& text, std::nullptr_t) { return text.size() == 1 && text.front() == '\0'; }

  // A null pointer becomes one zero byte, which no other pointer can give.
  static std::string_view text_of(const char* text) { return text != nullptr ? text : std::string_view("\0", 1); }
};

template <class T>
inline constexpr bool kIsCopiedText = false;
template <class View>
inline constexpr bool kIsCopiedText<CopiedText<View>> = true;

template <class T>
concept OwnedString = std::is_same_v<T, std::string> || kIsCopiedText<T>;

template <class T>
inline constexpr bool kHasCopiedText = kIsCopiedText<T>;
template <template <class...> class Whole, class... Part>
inline constexpr bool kHasCopiedText<Whole<Part...>> = kIsCopiedText<Whole<Part...>> || (kHasCopiedText<Part> || ...);

// Whether a program may name a result of type From by the type To, such as the one with the views of its own function.
template <class From, class To>
concept ConvertsBack = kHasCopiedText<From> && !std::is_same_v<From, To> && std::is_convertible_v<const From&, To>;

}  // namespace penstock::detail

template <class View>
struct std::hash<penstock::detail::CopiedText<View>> : std::hash<std::string> {};
