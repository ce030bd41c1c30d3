// Matches the columns of a CSV file with the members of the user's struct, and reads rows into that struct, for
// from_csv(). It also collects the evidence that decides what an ambiguous cell such as 1,234 means.
#include "runtime/formats/csv/columns.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "runtime/formats/cells.hpp"
#include "runtime/formats/column_binding.hpp"
#include "runtime/formats/names.hpp"
#include "runtime/formats/numbers.hpp"

namespace penstock::detail {
namespace {

bool is_optional(const CsvMember& member) { return member.shape().kind == Shape::Kind::kOptional; }

// Says how to read a cell that looks like a mark for no value, or like a number with a unit.
const char* advice_for(std::string_view text, Refusal why, bool is_optional) {
  constexpr std::string_view kOfNumbers = "0123456789.,+-()";
  if (text.find_first_of("0123456789") == std::string_view::npos)
    return is_optional ? ". If it means no value, add it to the option null_marks" : "";
  // A unit stands at exactly one end of the number. A last e is more likely a broken exponent.
  const bool has_unit = (text.find_first_not_of(kOfNumbers) == 0) !=
                        (text.find_last_not_of(kOfNumbers) == text.size() - 1 && !text.ends_with('e'));
  return why == kNoNumber && has_unit ? ". If it has a unit such as %, add that to the option units" : "";
}

}  // namespace

std::string_view text_of(const CsvCell& cell, const CsvDialect& dialect, bool has_guards, std::string& scratch) {
  const std::string_view text = cell.plain(dialect, scratch);
  if (!has_guards) return text;
  if (text.starts_with("=\"") && text.find('"', 2) == text.size() - 1) return text.substr(2, text.size() - 3);
  return text.starts_with('\'') && needs_guard(text) ? text.substr(1) : text;
}

bool is_null_mark(const CsvCell& cell, const FromCsvOptions& options) {
  return std::ranges::find(options.null_marks, cell.text) != options.null_marks.end();
}

// Binds the members to columns, and derives two rules for later rows: their least length, and the key names. A row
// without a *key name* cannot be a further header, which makes that test quick.
CsvColumns::CsvColumns(const CsvSettings& settings, const CsvDialect& dialect, const CsvRow* header)
    : settings_(&settings), members_(&settings.members), dialect_(dialect) {
  const CsvMembers& members = settings.members;
  bound_.reserve(members.size());
  if (header != nullptr) {
    names_.reserve(header->cells.size());
    for (const CsvCell& cell : header->cells)
      names_.emplace_back(text_of(cell, dialect_, settings.options.guard_formulas, scratch_));
    quotes_all_ = std::ranges::all_of(header->cells, &CsvCell::is_quoted);
    bind_header();
  }
  for (const CsvMember& member : members) {
    // Without a header, the expected members take the columns in their order.
    if (header != nullptr || !member.is_expected) continue;
    bind(member, names_.size());
    names_.push_back(member.name);
  }
  std::ranges::sort(bound_, {}, &Bound::column);
  // Some programs leave out the empty cells at the end of a row. So a row may lack the last columns if their members
  // are optional, or if they have neither a member nor a name.
  for (least_cells_ = names_.size(); least_cells_ > 0; --least_cells_) {
    const auto bound = std::ranges::find(bound_, least_cells_ - 1, &Bound::column);
    if (bound != bound_.end() ? bound->optional == nullptr : !names_[least_cells_ - 1].empty()) break;
  }
  has_only_text_ = std::ranges::all_of(bound_, [](const Bound& bound) { return is_text(*bound.shape); });
  // The key name is that of the first member that must have a column. If there is none, all names are key names.
  const auto required = std::ranges::find_if(members, [this](const CsvMember& each) {
    return each.is_expected && !is_optional(each) && in_folder(each) == nullptr;
  });
  for (const CsvMember& member : members) {
    if (header != nullptr && (required == members.end() || &member == &*required)) key_names_.emplace_back(member.name);
    if (in_folder(member) != nullptr && !is_bound(member)) folder_values_.push_back(in_folder(member));
  }
  reconsider();
}

void CsvColumns::bind(const CsvMember& member, std::size_t column) {
  const Shape& shape = member.shape();
  bound_.push_back({&member, is_optional(member) ? &shape.item() : &shape, is_optional(member) ? &shape : nullptr,
                    &settings_->arguments->spellings[static_cast<std::size_t>(&member - members_->data())], column});
}

bool CsvColumns::is_bound(const CsvMember& member) const {
  return std::ranges::find(bound_, &member, &Bound::member) != bound_.end();
}

void CsvColumns::bind_header() {
  const PerColumn<std::string_view> names(names_.begin(), names_.end());
  auto member = members_->begin();
  for (const ColumnBinding& binding : bind_columns(settings_->arguments->shapes, names, {.has_titles = true})) {
    // A shared column belongs to an earlier member. A rival is a second column that fits this member equally well.
    if (binding.column && !binding.is_shared) bind(*member, *binding.column);
    if (binding.rival) duplicate_ = quoted_start(member->name);
    ++member;
  }
}

const FolderValue* CsvColumns::in_folder(const CsvMember& member) const {
  return settings_->folders.find(static_cast<std::size_t>(&member - members_->data()));
}

void CsvColumns::check_folders() const {
  for (const FolderValue* value : folder_values_) value->check(settings_->origin.subject);
}

const CsvMember* CsvColumns::first_unbound() const {
  for (const CsvMember& member : *members_) {
    if (member.is_expected && !is_optional(member) && !is_bound(member)) return &member;
  }
  return nullptr;
}

std::string CsvColumns::missing(bool required) const {
  std::string list;
  for (const CsvMember& member : *members_) {
    // Folders alone do not make a header, so they count only if some member has a column.
    const bool has_value = is_bound(member) || (matched() > 0 && in_folder(member) != nullptr);
    if (member.is_expected && is_optional(member) != required && !has_value)
      list += (list.empty() ? "" : ", ") + quoted_start(member.name);
  }
  return list;
}

std::string CsvColumns::found() const {
  return list_of_columns(PerColumn<std::string_view>(names_.begin(), names_.end()));
}

bool CsvColumns::is_header(const CsvRow& row) const {
  return std::ranges::equal(row.cells, names_, {}, &CsvCell::text);
}

bool CsvColumns::is_key_name(std::string_view text) const {
  return std::ranges::any_of(key_names_, [text](std::string_view name) { return is_same_name(text, name); });
}

bool CsvColumns::may_be_header(const CsvRow& row) const {
  return std::ranges::any_of(row.cells, [this](const CsvCell& cell) { return is_key_name(cell.text); });
}

bool CsvColumns::is_empty(const CsvRow& row) const {
  return std::ranges::all_of(
      row.cells, [this](const CsvCell& cell) { return cell.text.empty() && (quotes_all_ || !cell.is_quoted); });
}

std::optional<CsvColumns::Mistake> CsvColumns::check_length(const CsvRow& row) const {
  // Empty cells after the last column do not count.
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
    const unsigned before = bound.evidence.shown;
    const Refusal why = read_member(bound, cell, static_cast<char*>(record) + bound.member->offset);
    if (bound.evidence.shown != before) reconsider();
    if (why != nullptr) return mistake_of(bound, cell, why);
  }
  for (const FolderValue* value : folder_values_) value->fill(record);
  return std::nullopt;
}

CsvColumns::Mistake CsvColumns::mistake_of(const Bound& bound, const CsvCell& cell, Refusal why) {
  const std::string text = cell.text.empty() ? "the cell" : quoted_start(cell.plain(dialect_, scratch_));
  const bool is_real = has_fractions(*bound.shape);
  return {.column = names_[bound.column],
          .why = text + " " + why + advice_for(cell.text, why, bound.optional != nullptr),
          .is_ambiguous = is_ambiguity(why),
          .may_be_fraction = why == kAmbiguousNumber && is_real && cell.text.find('.') != std::string_view::npos,
          .is_searched = (bound.evidence.shown & DialectEvidence::kSearched) != 0,
          .index = bound.column};
}

// Whether the cell has no value. Quotes make an empty text or a null mark a value, unless all cells have them.
bool CsvColumns::is_nothing(const Bound& bound, const CsvCell& cell, std::string_view text) const {
  if (bound.shape->kind == Shape::Kind::kString && cell.is_quoted && !quotes_all_) return false;
  if (is_null_mark(cell, settings_->options)) return true;
  return bound.optional != nullptr && (is_text(*bound.shape) ? text.empty() : means_nothing(text, *bound.shape));
}

Refusal CsvColumns::read_member(Bound& bound, const CsvCell& cell, char* to) {
  const std::string_view text = text_of(cell, dialect_, settings_->options.guard_formulas, scratch_);
  const bool is_empty = is_nothing(bound, cell, text);
  if (bound.optional == nullptr)
    return read_cell(is_empty ? "" : text, *bound.shape, to, *bound.spelling, bound.evidence);
  bound.optional->clear(to);
  if (is_empty) return nullptr;
  Refusal why = nullptr;
  bound.optional->add(
      to, [&](void*, void* value) { why = read_cell(text, *bound.shape, value, *bound.spelling, bound.evidence); });
  return why;
}

// Parses the cell of this column only to learn whether it is valid, and which evidence it gives. The evidence of other
// cells is not applied, and the value is dropped.
Refusal CsvColumns::try_cell(const Bound& bound, const CsvRow& row, DialectEvidence& evidence) const {
  if (is_text(*bound.shape) || bound.column >= row.cells.size()) return nullptr;
  const CsvCell& cell = row.cells[bound.column];
  const std::string_view text = text_of(cell, dialect_, settings_->options.guard_formulas, scratch_);
  if (is_nothing(bound, cell, text)) return nullptr;
  std::uint64_t ignored = 0;  // large enough for any number or time
  evidence.assumed = assumed_evidence(0, false, {});
  return read_cell(text, *bound.shape, &ignored, *bound.spelling, evidence);
}

bool CsvColumns::could_read(const CsvRow& row) const {
  return !check_length(row) && std::ranges::all_of(bound_, [&](const Bound& bound) {
    DialectEvidence evidence;
    const Refusal why = try_cell(bound, row, evidence);
    return why == nullptr || is_ambiguity(why);
  });
}

void CsvColumns::learn_from(const CsvRow& row) {
  for (Bound& bound : bound_) {
    DialectEvidence evidence;
    // The currency of a column is the first one that is read, so the rows ahead must not set it.
    try_cell(bound, row, evidence);
    bound.evidence.shown |= evidence.shown % DialectEvidence::kFirstCurrency;  // leaves out the bits of currencies
    bound.years.add(evidence.date);
  }
}

void CsvColumns::end_search(std::size_t column) {
  for (Bound& bound : bound_) {
    if (bound.column != column) continue;
    // If no single date has shown its order, all dates together may show where the year is.
    const bool has_order = (bound.evidence.shown & (DialectEvidence::kDayFirst | DialectEvidence::kMonthFirst)) != 0;
    bound.evidence.shown |= DialectEvidence::kSearched | (has_order ? 0 : bound.years.shown());
  }
  reconsider();
}

void CsvColumns::begin_part() {
  for (Bound& bound : bound_) {
    bound.evidence.shown = evidence_for_next_part(bound.evidence.shown);
    bound.years = {};
  }
  reconsider();
}

bool CsvColumns::expect_points() {
  if ((shown_in_file() & (DialectEvidence::kPoint | DialectEvidence::kComma)) != 0 ||
      std::exchange(expects_points_, true))
    return false;
  reconsider();
  return true;
}

unsigned CsvColumns::shown_in_file() const {
  unsigned shown = 0;
  for (const Bound& bound : bound_) shown |= bound.evidence.shown;
  return shown;
}

CsvColumns::Learned CsvColumns::learned() const {
  Learned learned{{}, expects_points_};
  for (const Bound& bound : bound_) learned.shown[static_cast<std::uint32_t>(bound.column)] |= bound.evidence.shown;
  return learned;
}

void CsvColumns::set_learned(const Learned& learned) {
  expects_points_ = learned.expects_points;
  for (Bound& bound : bound_) {
    const auto shown = learned.shown.find(static_cast<std::uint32_t>(bound.column));
    if (shown != learned.shown.end()) bound.evidence.shown = shown->second;
  }
  reconsider();
}

// Computes again what each column assumes about ambiguous cells, after the evidence has changed.
void CsvColumns::reconsider() {
  ++changes_;
  const FileEvidence file{shown_in_file(), dialect_.separator, expects_points_};
  for (Bound& bound : bound_) {
    bound.evidence.assumed = assumed_evidence(bound.evidence.shown, !has_fractions(*bound.shape), file);
  }
}

}  // namespace penstock::detail
