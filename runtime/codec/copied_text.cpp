#include "penstock/detail/codec/copied_text.hpp"

#include <unordered_set>

#include "penstock/detail/mutex.hpp"

namespace penstock::detail {
namespace {

constexpr std::size_t kMostLastingTexts = 65'536;
constexpr std::size_t kMostLastingBytes = std::size_t{4} << 20;

// The copies that lasting_text() has made. They are never freed, so their number and size are limited.
struct LastingTexts {
  Mutex mutex;
  std::unordered_set<std::string> all PENSTOCK_GUARDED_BY(mutex);
  std::size_t bytes PENSTOCK_GUARDED_BY(mutex) = 0;
};

}  // namespace

PrintedLetters::PrintedLetters(std::string_view text) {
  constexpr std::string_view kMessage = "... (too long for printf(): pass key.c_str())";
  constexpr std::size_t kMost = sizeof letters_ - 1;
  std::size_t size = text.copy(letters_, text.size() <= kMost ? kMost : kMost - kMessage.size());
  if (size < text.size()) size += kMessage.copy(letters_ + size, kMessage.size());
  letters_[size] = '\0';
}

const std::string& lasting_text(const std::string& text) {
  static auto& texts = *new LastingTexts;
  const MutexLock lock(texts.mutex);
  if (const auto known = texts.all.find(text); known != texts.all.end()) return *known;
  if (texts.all.size() == kMostLastingTexts || texts.bytes + text.size() > kMostLastingBytes) return text;
  texts.bytes += text.size();
  return *texts.all.insert(text).first;
}

}  // namespace penstock::detail
