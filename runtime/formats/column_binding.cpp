// Finds the column for each member of a struct by their names, and notices when the choice is ambiguous.
//
// bind_columns() makes one pass over the members for each Likeness (names.hpp), from the closest to the loosest. kExact
// needs equal names, kLoose ignores letter case and separators such as spaces, and kBare ignores other punctuation too.
// A later pass only serves the members that have no column of their own yet.
#include "runtime/formats/column_binding.hpp"

#include <algorithm>

#include "runtime/formats/names.hpp"

namespace penstock::detail {
namespace {

// This quick test settles most pairs of names.
bool begin_with_different_letters(std::string_view a, std::string_view b) {
  if (a.empty() || b.empty()) return false;
  const int left = a[0] | 0x20;  // in lower case
  const int right = b[0] | 0x20;
  return left != right && std::min(left, right) >= 'a' && std::max(left, right) <= 'z';
}

// The state of one call of bind_columns(). `taken` has the likeness with which each column was bound, so that a looser
// match cannot take it again.
struct ColumnBinder {
  // Returns whether the names match with this likeness, and no member has a name that is closer to the column's.
  bool matches(std::string_view column, std::string_view member, Likeness likeness) const {
    if (likeness == Likeness::kExact) return column == member;
    if (!is_same_name(column, member, likeness)) return false;
    if (likeness == Likeness::kLoose) return std::ranges::find(members, column, &MemberShape::name) == members.end();
    const auto is_closer = [&](const MemberShape& other) { return is_same_name(column, other.name, Likeness::kLoose); };
    return !(rules.has_titles && column.ends_with(':')) && std::ranges::none_of(members, is_closer);
  }

  // Looks for the member's column with one likeness, and updates `binding` and `taken`.
  void search(std::string_view member, Likeness likeness, ColumnBinding& binding) {
    for (std::size_t i = 0; i < columns.size(); ++i) {
      // Skip a column that an earlier pass has bound. A column that this pass has bound can still be shared.
      if (taken[i].value_or(likeness) != likeness || begin_with_different_letters(columns[i], member) ||
          !matches(columns[i], member, likeness))
        continue;
      // Take the column if it is the first match, if it is free and the present one is shared, or if it is a repeated
      // name that wins. Any other free match is a rival, unless a second member of the same name may take it.
      if (!binding.column || (binding.is_shared && !taken[i]) ||
          (rules.last_repeat_wins && columns[*binding.column] == columns[i])) {
        binding.column = i;
        binding.is_shared = taken[i].has_value();
        taken[i] = likeness;
      } else if (!taken[i] && std::ranges::count(members, member, &MemberShape::name) == 1) {
        binding.rival = i;
      }
    }
  }

  std::span<const MemberShape> members;
  ColumnNames columns;
  BindingRules rules;
  PerColumn<std::optional<Likeness>> taken;
};

}  // namespace

PerColumn<ColumnBinding> bind_columns(std::span<const MemberShape> members, ColumnNames columns, BindingRules rules) {
  ColumnBinder binder{members, columns, rules, PerColumn<std::optional<Likeness>>(columns.size())};
  PerColumn<ColumnBinding> bindings(members.size());
  for (const Likeness likeness : kLikenesses) {
    for (std::size_t i = 0; i < members.size(); ++i) {
      if (!bindings[i].column || bindings[i].is_shared) binder.search(members[i].name, likeness, bindings[i]);
    }
  }
  return bindings;
}

bool may_bind(std::string_view column, std::string_view member) {
  return !begin_with_different_letters(column, member) &&
         (is_same_name(column, member, Likeness::kLoose) || is_same_name(column, member));
}

std::string ColumnBinding::doubt(ColumnNames columns, std::string_view owner) const {
  if (!column || !rival) return is_shared ? "two members match it. Rename one of them" : "";
  return "it is ambiguous, because " + std::string(owner) + " has " + quoted_start(columns[*column]) + " and " +
         quoted_start(columns[*rival]) + ". Rename one of them";
}

std::string list_of_columns(ColumnNames columns) {
  constexpr std::size_t kMostListed = 100;
  std::string list;
  for (const std::string_view name : columns.first(std::min(columns.size(), kMostListed)))
    list += (list.empty() ? "" : ", ") + quoted_start(name);
  return columns.size() > kMostListed ? list + " and " + std::to_string(columns.size() - kMostListed) + " more" : list;
}

}  // namespace penstock::detail
