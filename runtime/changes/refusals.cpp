// The errors of the nodes of tables.
#include <cstddef>
#include <cstdint>
#include <sstream>
#include <string>

#include "penstock/detail/changes/base_table.hpp"
#include "penstock/detail/changes/reversible_sums.hpp"
#include "runtime/graph/errors/shortage.hpp"

namespace penstock::detail {
namespace {

std::string chosen_members(const std::string& members, std::uint32_t bits) {
  std::istringstream names(members);
  std::string chosen;
  for (std::string name; names >> name; bits >>= 1U) {
    if ((bits & 1U) != 0) chosen += (chosen.empty() ? "'" : ", '") + name + "'";
  }
  return chosen;
}

}  // namespace

void refuse_further_row(const NodeBase& table, std::size_t rows) {
  throw FullNodeError("'" + table.name() + "' already has " + std::to_string(rows) + " rows. Raise max_rows");
}

void refuse_unknown_values(const NodeBase& table, const std::string& members, std::uint32_t missing) {
  throw Error("'" + table.name() + "' has no earlier row with this key, but the change leaves out the value of " +
              chosen_members(members, missing) +
              ". Give the database's table REPLICA IDENTITY FULL, or remove that member from the struct");
}

void refuse_keyless_deletion(const NodeBase& table, const std::string& members, std::uint32_t missing) {
  throw Error("'" + table.name() + "' cannot find the row of a deletion, which has no value for " +
              chosen_members(members, missing) +
              ". Give table() the primary key, and group by other members with by()");
}

void refuse_group_sum() {
  throw Error("sum(): overflow: the sum of a group does not fit into its type. Add up double values instead");
}

}  // namespace penstock::detail
