#include "runtime/formats/json/number_texts.hpp"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <limits>

namespace penstock::detail {

std::optional<std::string_view> NumberTexts::unless_exact(simdjson::dom::element number) {
  if (!texts_) find_texts();
  const auto found = texts_->find(std::bit_cast<Place>(number));
  return found != texts_->end() ? std::optional(found->second) : std::nullopt;
}

// The doubles of the document have the same order as the numbers in the text that have a point or an exponent.
void NumberTexts::find_texts() {
  texts_.emplace();
  std::vector<std::string_view> all;
  bool may_be_rounded = false;
  for (std::size_t i = 0; i < json_.size(); ++i) {
    if (json_[i] == '"') {
      for (++i; i < json_.size() && json_[i] != '"'; ++i) i += json_[i] == '\\' ? 1 : 0;
    } else if (json_[i] == '-' || (json_[i] >= '0' && json_[i] <= '9')) {
      const std::string_view text =
          json_.substr(i, std::min(json_.find_first_not_of("+-.0123456789eE", i), json_.size()) - i);
      i += text.size() - 1;
      const bool has_exponent = text.find_first_of("eE") != std::string_view::npos;
      if (!has_exponent && text.find('.') == std::string_view::npos) continue;
      may_be_rounded = may_be_rounded || has_exponent || text.size() > std::numeric_limits<double>::digits10;
      all.push_back(text);
    }
  }
  auto next = all.cbegin();
  if (may_be_rounded) assign(root_, next);
}

void NumberTexts::assign(simdjson::dom::element value, std::vector<std::string_view>::const_iterator& next) {
  if (value.type() == simdjson::dom::element_type::DOUBLE) {
    texts_->emplace(std::bit_cast<Place>(value), *next++);
  } else if (simdjson::dom::array items; value.get(items) == simdjson::SUCCESS) {
    for (const simdjson::dom::element item : items) assign(item, next);
  } else if (simdjson::dom::object entries; value.get(entries) == simdjson::SUCCESS) {
    for (const simdjson::dom::key_value_pair entry : entries) assign(entry.value, next);
  }
}

}  // namespace penstock::detail
