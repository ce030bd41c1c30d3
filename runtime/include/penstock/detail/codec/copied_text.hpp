// Defines the string that a node stores and emits if the user's function has returned a std::string_view or a const
// char*. The node must copy such a text, because it may point into an element that is soon gone (owning.hpp).
//
// The user still expects the type that the function returned. For example, after a key function that returns const
// char*, the sink may take the key as a const char*. A plain std::string would not convert to that, but a CopiedText
// does.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "penstock/detail/export.hpp"

namespace penstock::detail {

// Returns a copy that lasts until the program exits. Equal texts share one copy. If the copies have reached their
// limit, it returns `text` itself. Thread-safe.
const std::string& lasting_text(const std::string& text);

// A program may pass a key of the type const char* to printf(), where no conversion takes place. g++ passes the address of
// a copy of the object instead, so that copy begins with its letters. clang refuses such a call.
class PENSTOCK_EXPORT PrintedLetters {
 protected:
  PrintedLetters() { letters_[0] = '\0'; }
  // If the text is too long, its end is replaced with a message.
  explicit PrintedLetters(std::string_view text);

 private:
  char letters_[128];
};

struct NoLetters {
  NoLetters() = default;
  explicit NoLetters(std::string_view /*text*/) {}
};

template <class View>
using LettersOf = std::conditional_t<std::is_pointer_v<View>, PrintedLetters, NoLetters>;

// A std::string that converts back to View, the type that the function returned. If the function returns literals, the
// program may rightly keep that view for longer than this string exists. So the conversion uses lasting_text().
template <class View>
class CopiedText : private LettersOf<View>, public std::string {
 public:
  // The position of the string within this object, for code that has only its address.
  static constexpr std::size_t kStringOffset = std::is_pointer_v<View> ? sizeof(PrintedLetters) : 0;

  CopiedText() = default;
  // The letters of `other` are stale if its string has changed.
  CopiedText(const CopiedText& other)
      : LettersOf<View>(std::string_view(other.data(), other.size())), std::string(other) {}
  CopiedText(CopiedText&& other) noexcept
      : LettersOf<View>(std::string_view(other.data(), other.size())), std::string(std::move(other)) {}
  CopiedText& operator=(const CopiedText& other) = default;
  CopiedText& operator=(CopiedText&& other) noexcept = default;
  ~CopiedText() = default;
  // NOLINTBEGIN(google-explicit-constructor): it stands in for these types
  CopiedText(std::string text) : LettersOf<View>(text), std::string(std::move(text)) {}
  CopiedText(std::string_view text) : LettersOf<View>(text), std::string(text) {}
  CopiedText(const char* text) : CopiedText(text_of(text)) {}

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

  // Returns the characters to store for a pointer. A null pointer becomes one zero byte, which no other pointer can
  // give. operator== above recognises that byte.
  static std::string_view text_of(const char* text) { return text != nullptr ? text : std::string_view("\0", 1); }
};

template <class T>
inline constexpr bool kIsCopiedText = false;
template <class View>
inline constexpr bool kIsCopiedText<CopiedText<View>> = true;

template <class T>
concept OwnedString = std::is_same_v<T, std::string> || kIsCopiedText<T>;

// Whether T is a CopiedText, or has one among its template arguments at any depth.
template <class T>
inline constexpr bool kHasCopiedText = kIsCopiedText<T>;
template <template <class...> class Whole, class... Part>
inline constexpr bool kHasCopiedText<Whole<Part...>> = kIsCopiedText<Whole<Part...>> || (kHasCopiedText<Part> || ...);

// Whether From contains a CopiedText and converts to another type To. Streams and results then allow that conversion.
// So a program can write the type that it expects, such as std::pair<std::string_view, int>.
template <class From, class To>
concept ConvertsBack = kHasCopiedText<From> && !std::is_same_v<From, To> && std::is_convertible_v<const From&, To>;

}  // namespace penstock::detail

template <class View>
struct std::hash<penstock::detail::CopiedText<View>> : std::hash<std::string> {};
