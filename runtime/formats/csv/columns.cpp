#include "runtime/formats/csv/columns.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "runtime/formats/cells.hpp"
#include "runtime/formats/names.hpp"

namespace penstock::detail {
namespace {

constexpr std::size_t kMostListed = 100;
constexpr unsigned kMarks = Habits::kPoint | Habits::kComma;

bool is_optional(const CsvMember& member) { return member.shape().kind == Shape::Kind::kOptional; }

// Returns the one of two habits that the column shows, or else the file.
unsigned habit_among(unsigned both, unsigned of_column, unsigned of_file) {
  const unsigned shown = (of_column & both) != 0 ? of_column & both : of_file & both;
  return shown == both ? 0 : shown;
}

}  // namespace

std::string_view text_of(const CsvCell& cell, bool has_guards, std::string& scratch) {
  const std::string_view text = cell.plain(scratch);
  return has_guards && text.starts_with('\'') && needs_guard(text) ? text.substr(1) : text;
}

CsvColumns::CsvColumns(const CsvMembers& members, const Spelling& spelling, bool has_guards, const CsvRow* header)
    : members_(&members), spelling_(&spelling), has_guards_(has_guards) {
  if (header != nullptr) {
    for (const CsvCell& cell : header->cells) names_.emplace_back(text_of(cell, has_guards, scratch_));
    quotes_all_ = std::ranges::all_of(header->cells, &CsvCell::is_quoted);
    match(true);
    match(false);
  }
  for (const CsvMember& member : members) {
    if (header != nullptr || !member.is_expected) continue;
    bind(member, names_.size());
    names_.push_back(member.name);
  }
  std::ranges::sort(bound_, {}, &Bound::column);
  // Some programs leave out the empty cells at the end of a row.
  for (least_cells_ = names_.size(); least_cells_ > 0; --least_cells_) {
    const auto bound = std::ranges::find(bound_, least_cells_ - 1, &Bound::column);
    if (bound != bound_.end() ? bound->optional == nullptr : !names_[least_cells_ - 1].empty()) break;
  }
}

void CsvColumns::bind(const CsvMember& member, std::size_t column) {
  const Shape& shape = member.shape();
  bound_.push_back(
      {&member, is_optional(member) ? &shape.item() : &shape, is_optional(member) ? &shape : nullptr, column});
}

bool CsvColumns::is_bound(const CsvMember& member) const {
  return std::ranges::find(bound_, &member, &Bound::member) != bound_.end();
}

void CsvColumns::match(bool exactly) {
  std::vector<std::string> names = names_;
  if (!exactly) std::ranges::transform(names, names.begin(), loose_name);
  for (const CsvMember& member : *members_) {
    if (is_bound(member)) continue;
    const std::string wanted = exactly ? member.name : loose_name(member.name);
    for (std::size_t column = 0; column < names.size(); ++column) {
      if (names[column] != wanted || std::ranges::find(bound_, column, &Bound::column) != bound_.end()) continue;
      if (!is_bound(member)) {
        bind(member, column);
      } else if (std::ranges::count(*members_, member.name, &CsvMember::name) == 1) {
        duplicate_ = quoted_start(member.name);
      }
    }
  }
}

std::string CsvColumns::missing(bool required) const {
  std::string list;
  for (const CsvMember& member : *members_) {
    if (member.is_expected && is_optional(member) != required && !is_bound(member))
      list += (list.empty() ? "" : ", ") + quoted_start(member.name);
  }
  return list;
}

std::string CsvColumns::found() const {
  std::string list;
  for (std::size_t i = 0; i < std::min(names_.size(), kMostListed); ++i)
    list += (i == 0 ? "" : ", ") + quoted_start(names_[i]);
  return names_.size() > kMostListed ? list + " and " + std::to_string(names_.size() - kMostListed) + " more" : list;
}

bool CsvColumns::is_header(const CsvRow& row) const {
  const auto is_same = [](const CsvCell& cell, const std::string& name) {
    return cell.text == name || (cell.text.starts_with("\xEF\xBB\xBF") && cell.text.substr(3) == name);
  };
  return std::ranges::equal(row.cells, names_, is_same);
}

bool CsvColumns::is_empty(const CsvRow& row) const {
  return std::ranges::all_of(
      row.cells, [this](const CsvCell& cell) { return cell.text.empty() && (quotes_all_ || !cell.is_quoted); });
}

std::optional<CsvColumns::Mistake> CsvColumns::check_length(const CsvRow& row) const {
  std::size_t cells = row.cells.size();
  while (cells > names_.size() && row.cells[cells - 1].text.empty()) --cells;
  if (cells >= least_cells_ && cells <= names_.size()) return std::nullopt;
  return Mistake{"", "it has " + std::to_string(cells) + (cells == 1 ? " cell" : " cells") + " instead of " +
                         std::to_string(names_.size())};
}

std::optional<CsvColumns::Mistake> CsvColumns::read(const CsvRow& row, void* record) {
  for (Bound& bound : bound_) {
    static constexpr CsvCell kLeftOut;
    const CsvCell& cell = bound.column < row.cells.size() ? row.cells[bound.column] : kLeftOut;
    const unsigned before = bound.habits.shown;
    if (const Refusal why = read_member(bound, cell, static_cast<char*>(record) + bound.member->offset)) {
      const std::string text = cell.text.empty() ? "the cell" : quoted_start(cell.plain(scratch_));
      return Mistake{names_[bound.column], text + " " + why, why == kAmbiguousNumber || why == kAmbiguousDate,
                     why == kAmbiguousNumber && bound.shape->kind == Shape::Kind::kFloat &&
                         cell.text.find('.') != std::string_view::npos};
    }
    if (bound.habits.shown != before) reconsider();
  }
  return std::nullopt;
}

Refusal CsvColumns::read_member(Bound& bound, const CsvCell& cell, char* to) {
  const std::string_view text = text_of(cell, has_guards_, scratch_);
  if (bound.optional == nullptr) return read_cell(text, *bound.shape, to, *spelling_, bound.habits);
  bound.optional->clear(to);
  const bool is_empty_string = bound.shape->kind == Shape::Kind::kString && cell.is_quoted && !quotes_all_;
  if (is_text(*bound.shape) ? text.empty() && !is_empty_string : means_nothing(text)) return nullptr;
  Refusal why = nullptr;
  bound.optional->add(
      to, [&](void*, void* value) { why = read_cell(text, *bound.shape, value, *spelling_, bound.habits); });
  return why;
}

void CsvColumns::learn_from(const CsvRow& row) {
  for (Bound& bound : bound_) {
    if (is_text(*bound.shape) || bound.column >= row.cells.size()) continue;
    std::uint64_t ignored = 0;  // large enough for any number or time
    Habits habits;
    read_cell(row.cells[bound.column].text, *bound.shape, &ignored, *spelling_, habits);
    if ((habits.shown & ~bound.habits.shown) == 0) continue;
    bound.habits.shown |= habits.shown;
    reconsider();
  }
}

bool CsvColumns::expect_points() {
  if ((shown_in_file() & kMarks) != 0 || std::exchange(expects_points_, true)) return false;
  reconsider();
  return true;
}

unsigned CsvColumns::shown_in_file() const {
  unsigned shown = 0;
  for (const Bound& bound : bound_) shown |= bound.habits.shown;
  return shown;
}

CsvColumns::Learned CsvColumns::learned() const {
  Learned learned{{}, expects_points_};
  for (const Bound& bound : bound_) learned.shown[static_cast<std::uint32_t>(bound.column)] |= bound.habits.shown;
  return learned;
}

void CsvColumns::set_learned(const Learned& learned) {
  expects_points_ = learned.expects_points;
  for (Bound& bound : bound_) {
    const auto shown = learned.shown.find(static_cast<std::uint32_t>(bound.column));
    if (shown != learned.shown.end()) bound.habits.shown = shown->second;
  }
  reconsider();
}

void CsvColumns::reconsider() {
  const unsigned of_file = shown_in_file();
  for (Bound& bound : bound_) {
    bound.habits.assumed = habit_among(kMarks, bound.habits.shown, of_file) |
                           habit_among(Habits::kDayFirst | Habits::kMonthFirst, bound.habits.shown, of_file) |
                           (expects_points_ && (of_file & kMarks) == 0 ? Habits::kLikelyPoint : 0);
  }
}

}  // namespace penstock::detail
