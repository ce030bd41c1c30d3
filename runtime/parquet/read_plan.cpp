#include "runtime/parquet/read_plan.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "penstock/detail/utf8.hpp"
#include "runtime/formats/names.hpp"
#include "runtime/parquet/nested_readers.hpp"
#include "runtime/parquet/path_columns.hpp"

namespace penstock::detail {
namespace {

using parquet::arrow::SchemaField;
using SchemaFields = std::span<const SchemaField>;
using MemberShapes = std::span<const MemberShape>;

std::string fitting_member(const arrow::DataType& type) {
  using Id = arrow::Type;
  const Id::type id = type.id();
  if (id == Id::BOOL) return "bool";
  if (arrow::is_integer(id)) return "std::" + type.ToString() + "_t";
  if (id == Id::DOUBLE) return "double, or float with the option allow_rounding";
  if (arrow::is_floating(id)) return "float or double";
  if (arrow::is_decimal(id)) return "double, or std::string for all digits";
  if (id == Id::DATE32 || id == Id::DATE64) return "std::chrono::sys_days";
  if (id == Id::TIMESTAMP) return "a time point of std::chrono::system_clock";
  if (id == Id::TIME32 || id == Id::TIME64 || id == Id::DURATION) return "a std::chrono::duration";
  if (id == Id::STRUCT) return "a struct";
  if (id == Id::MAP) return "a std::map";
  return type.num_fields() > 0 ? "a std::vector" : "std::string";
}

std::string listed_columns(SchemaFields fields) {
  constexpr std::size_t kMostListed = 40;
  std::string text;
  for (const SchemaField& each : fields.first(std::min(fields.size(), kMostListed)))
    text += (text.empty() ? "" : ", ") + quoted_start(each.field->name());
  return "The columns are " + text + (fields.size() > kMostListed ? " and more" : "");
}

// Finds the column that is closest to the name, unless it is closer to another member.
std::optional<std::size_t> column_named(std::string_view name, SchemaFields fields, MemberShapes members,
                                        const std::string& column) {
  std::optional<std::size_t> found;
  for (std::size_t step = 0; step < kLikenesses.size() && !found; ++step) {
    for (std::size_t i = 0; i < fields.size(); ++i) {
      const std::string& own = fields[i].field->name();
      const auto is_closer = [&](const MemberShape& other) {
        return step > 0 && is_same_name(own, other.name, kLikenesses[step - 1]);
      };
      if (!is_same_name(own, name, kLikenesses[step]) || std::ranges::any_of(members, is_closer)) continue;
      if (found)
        throw Misfit{column, "it is ambiguous, because the file has " + quoted_start(fields[*found].field->name()) +
                                 " and " + quoted_start(own)};
      found = i;
    }
  }
  return found;
}

struct ReadPlanner {
  // `column` is empty for the row itself.
  std::unique_ptr<ColumnReader> of_struct(SchemaFields fields, MemberShapes members, const std::string& column) {
    auto reader = std::make_unique<StructColumnReader>();
    std::map<std::size_t, StructColumnReader::Member> matched;
    std::vector<std::string> absent;
    for (std::size_t i = 0; i < members.size(); ++i) {
      const MemberShape& member = members[i];
      const std::string name = (column.empty() ? "" : column + ".") +
                               (member.name.empty() ? fields[i].field->name() : std::string(member.name));
      if (const auto found = member.name.empty() ? i : column_named(member.name, fields, members, name)) {
        if (matched.contains(*found)) throw Misfit{name, "two members match it. Rename one of them"};
        matched[*found] = {0, member.offset, of_column(fields[*found], member.shape(), name)};
      } else if (auto set = column.empty() ? path_column(path, member) : nullptr) {
        reader->constants.push_back(std::move(set));
      } else if (member.shape().kind == Shape::Kind::kOptional) {
        reader->constants.emplace_back([member](char* to) { member.shape().clear(to + member.offset); });
        absent.push_back(name);
      } else {
        throw Misfit{name,
                     "it is missing. " + listed_columns(fields) + ". Rename the member, or make it a std::optional"};
      }
    }
    if (absent.size() == members.size() && !(members.empty() && column.empty()))
      throw Misfit{column, "no member of the struct has a column. " + listed_columns(fields)};
    if (!absent.empty() && matched.size() < fields.size())
      plan.warning =
          "the optional " + quoted_start(absent[0]) + " has no column, and stays empty. " + listed_columns(fields);
    for (auto& [field, member] : matched) {
      member.child = reader->members.size();
      reader->members.push_back(std::move(member));
    }
    return reader;
  }

  std::unique_ptr<ColumnReader> of_column(const SchemaField& field, const Shape& shape, const std::string& column) {
    const arrow::DataType& type = storage_of(*field.field->type());
    std::unique_ptr<ColumnReader> reader = choose(field, type, shape, column);
    if (!reader) {
      const bool is_interval = field.is_leaf() && schema.Column(field.column_index)->logical_type()->is_interval();
      throw Misfit{column, "its type " + printable(is_interval ? "interval" : type.ToString()) +
                               " does not fit the member. Use " +
                               fitting_member(is_interval ? *arrow::duration(arrow::TimeUnit::MILLI) : type)};
    }
    reader->shape = &shape;
    reader->column = column;
    reader->may_round = may_round;
    return reader;
  }

  std::unique_ptr<ColumnReader> choose(const SchemaField& field, const arrow::DataType& type, const Shape& shape,
                                       const std::string& column) {
    using Is = Shape::Kind;
    const bool is_null = type.id() == arrow::Type::NA;
    if (shape.kind == Is::kOptional && !is_null)
      return std::make_unique<OptionalColumnReader>(of_column(field, shape.item(), column));
    if (field.is_leaf()) {
      plan.leaves.push_back(field.column_index);
      return is_null ? std::make_unique<NullColumnReader>()
                     : cell_reader(type, *schema.Column(field.column_index), shape, may_round);
    }
    if (type.id() == arrow::Type::STRUCT) {
      const bool fits =
          shape.kind == Is::kStruct || (shape.kind == Is::kTuple && shape.members().size() == field.children.size());
      return fits ? of_struct(field.children, shape.members(), column) : nullptr;
    }
    const SchemaField& item = field.children.at(0);
    if (shape.kind == Is::kList || shape.kind == Is::kArray)
      return std::make_unique<ListColumnReader>(nullptr, of_column(item, shape.item(), column + "[]"));
    if (shape.kind != Is::kMap || type.id() != arrow::Type::MAP) return nullptr;
    auto key = of_column(item.children.at(0), shape.key(), column + ".key");
    return std::make_unique<ListColumnReader>(std::move(key),
                                              of_column(item.children.at(1), shape.item(), column + ".value"));
  }

  const parquet::SchemaDescriptor& schema;
  const std::string& path;
  bool may_round;
  ReadPlan& plan;
};

}  // namespace

ReadPlan ReadPlan::of(const parquet::arrow::SchemaManifest& schema, MemberShapes members, const std::string& path,
                      bool may_round) {
  ReadPlan plan;
  plan.row = ReadPlanner{*schema.descr, path, may_round, plan}.of_struct(schema.schema_fields, members, "");
  std::ranges::sort(plan.leaves);
  return plan;
}

}  // namespace penstock::detail
