// Compares the C++ type of a member with the type of its PostgreSQL column, and chooses the kind of text in which its
// values travel. So a mismatch is reported once, before any row is converted.
#include "runtime/connectors/postgres/conversion.hpp"

#include <algorithm>
#include <initializer_list>
#include <string_view>

#include "penstock/log.hpp"
#include "runtime/connectors/postgres/time_text.hpp"
#include "runtime/formats/cells.hpp"
#include "runtime/formats/column_binding.hpp"
#include "runtime/formats/names.hpp"
#include "runtime/formats/numbers.hpp"

namespace penstock::postgres {
namespace {

// Makes the Conversion between one member and its column, for either writing or reading. It walks the member's Shape
// and the column's type together, and throws an Error that names both if they do not fit.
class ConversionPlanner {
 public:
  ConversionPlanner(Connection& connection, Conversions& all, bool writes, const Field& field,
                    const std::string& column, const ColumnType& type)
      : connection_(connection),
        all_(all),
        writes_(writes),
        column_("the column " + detail::quoted_start(column) + " has the type " + detail::quoted_start(type.name)),
        member_("the member '" + std::string(field.member->name) + "'"),
        rounding_(all.warning(column_ + ", which is " + (writes ? "less" : "more") + " precise than " + member_ +
                              ", so a value has been rounded or cut. To avoid that, change one of the types")) {}

  // Returns the conversion for the shape `whole`, which may be a std::optional. `is_part` is true for an item of an
  // array and for an attribute of a composite type.
  Conversion plan(const detail::Shape& whole, const ColumnType& type, bool is_part = false) {
    const detail::Shape& shape = plain_shape(whole);
    Conversion to;
    to.shape = &whole;
    to.family = type.family;
    to.delimiter = type.delimiter;
    to.rounding = rounding_;
    // The server silently cuts a text for a type of fixed size, such as `name`.
    if (type.family == Family::kText && type.bytes > 0)
      to.most_bytes = static_cast<std::size_t>(std::max(type.bytes - 1, 1));
    // The first case that applies decides. A case that sets no form keeps Form::kCell, the text that CSV would have.
    if (shape.kind == Is::kString || shape.kind == Is::kText) {
      require(writes_ || !is_part || !is_any(type, {Family::kArray, Family::kComposite, Family::kObject}));
      to.form = Form::kString;
    } else if (type.family == Family::kJson) {
      to.form = Form::kJson;
    } else if (!is_cell(shape)) {
      plan_nested(shape, type, to);
    } else if (type.family == Family::kEnum) {
      plan_labels(shape, type, to);
    } else if (shape.kind == Is::kChar) {
      require(takes_any_cell(type) || is_number(type) || is_any(type, {Family::kBool, Family::kBits}));
      to.form = Form::kString;
    } else if (takes_any_cell(type)) {
      to.form = Form::kCell;
    } else if (shape.kind == Is::kBool) {
      require(type.family == Family::kBool || (!writes_ && (is_number(type) || type.family == Family::kBits)));
    } else if (shape.kind == Is::kTime || shape.kind == Is::kDate) {
      plan_time(type, to);
    } else if (type.family == Family::kInterval) {
      plan_interval(shape, type, is_part, to);
    } else {
      plan_number(shape, type, to);
    }
    return to;
  }

 private:
  using Family = ColumnType::Family;
  using Form = Conversion::Form;
  using Is = detail::Shape::Kind;

  static bool is_any(const ColumnType& type, std::initializer_list<Family> families) {
    return std::ranges::find(families, type.family) != families.end();
  }
  static bool is_number(const ColumnType& type) {
    return is_any(type, {Family::kInteger, Family::kReal, Family::kDouble, Family::kNumeric});
  }
  // Returns whether the column may hold the text of any single value, such as a number or a time.
  static bool takes_any_cell(const ColumnType& type) {
    return is_any(type, {Family::kText, Family::kBytes, Family::kUnknown});
  }

  // Throws the Error that the member does not fit its column, unless `fits` is true.
  void require(bool fits, const std::string& why = "") const {
    if (fits) return;
    throw Error(connection_.message(column_ + ", which does not fit " + member_ + why + ". Change one of them" +
                                    (writes_ ? "" : ", or cast the column in the query")));
  }

  // Plans a number. For money and numeric columns, it finds out how many digits they keep after the decimal mark.
  void plan_number(const detail::Shape& shape, const ColumnType& type, Conversion& to) {
    require(is_number(type) || is_any(type, {Family::kBool, Family::kBits}) ||
            (writes_ && type.family == Family::kMoney));
    const bool is_real = shape.kind == Is::kFloat;
    if (shape.kind == Is::kDecimal && writes_) {
      require(is_any(type, {Family::kNumeric, Family::kMoney}) || (type.family == Family::kInteger && shape.count == 0),
              ", which is exact and needs numeric");
    }
    if (type.family == Family::kMoney) {
      // The decimal mark and the digits of money depend on the server's locale.
      const Result sample =
          connection_.ask("SELECT 1.5::money::text LIKE '%1,5%', pg_catalog.scale(1::money::numeric)");
      to.decimal_mark = cell_of(sample, 0, 0) == "t" ? ',' : '.';
      to.scale = number_of<int>(sample, 0, 1);
    } else if (type.family == Family::kNumeric && type.modifier >= 0) {
      to.scale = (((type.modifier - 4) & 0x7ff) ^ 0x400) - 0x400;  // 11 bits with a sign
    }
    const bool is_exact = is_real ? type.family == Family::kDouble || type.family == Family::kNumeric
                                  : !is_any(type, {Family::kReal, Family::kDouble});
    // Form::kNumber checks each value for rounding. Writing to a column that keeps all digits needs no such check.
    if (!writes_ || !is_exact || to.scale) to.form = Form::kNumber;
  }

  void plan_time(const ColumnType& type, Conversion& to) const {
    if (!writes_ && is_number(type)) return;  // such as 20260131
    require(is_any(type, {Family::kDate, Family::kTimestamp}));
    to.form = Form::kTime;
    to.resolution = type.family == Family::kDate ? kDayNanoseconds : resolution_of_timestamp(type.modifier);
  }

  void plan_interval(const detail::Shape& shape, const ColumnType& type, bool is_part, Conversion& to) {
    // The unit is 0 for a plain number, which is no std::chrono::duration. It fits only as a part of a written value.
    if (shape.unit == 0 && writes_ && is_part)
      return all_.warning(column_ + ", so the numbers in " + member_ + " count as seconds. Use durations")->log();
    to.form = Form::kInterval;
    to.resolution = resolution_of_interval(type.modifier);
    require(shape.unit != 0 && to.resolution != 0);
  }

  // Plans a column of an enum type, by parsing each of its labels as a value of the member. A value is then written as
  // the label that would be read as this value.
  void plan_labels(const detail::Shape& shape, const ColumnType& type, Conversion& to) const {
    require(!writes_ || (shape.kind != Is::kFloat && shape.kind != Is::kDecimal && shape.kind != Is::kTime &&
                         shape.kind != Is::kDate));
    for (const std::string& label : type.names) {
      std::int64_t value = 0;  // has room for each of these kinds
      if (detail::read_lone_cell(label, shape, &value, {}) != nullptr) continue;
      std::string usual;
      detail::write_cell(shape, &value, usual);
      std::string& chosen = to.labels[static_cast<std::int64_t>(detail::load_integer(shape, &value))];
      // If several labels have one value, as "yes" and "true" do, the usual spelling of that value wins.
      if (chosen.empty() || label == usual) chosen = label;
    }
    require(!to.labels.empty(), ", because no label names one of its values");
    to.form = Form::kLabel;
  }

  // Plans a member that has several values, such as a list, a struct or a map. It becomes an array or a composite type
  // if the column is one, and otherwise JSON.
  void plan_nested(const detail::Shape& shape, const ColumnType& type, Conversion& to) {
    if (type.family == Family::kArray && is_list(shape)) return plan_array(shape, type, to);
    if (type.family == Family::kComposite && shape.first_member != nullptr) return plan_composite(shape, type, to);
    to.form = Form::kJson;
    // The remaining checks say which other columns can take or give JSON. A column of text always can.
    if (takes_any_cell(type)) return require(type.family != Family::kBytes || !is_list(shape));
    const bool is_object = shape.kind == Is::kStruct || shape.kind == Is::kMap;
    if (writes_) return require(type.family == Family::kBracketed && !is_object);
    require(shape.kind == Is::kJson ||
            (is_object ? is_any(type, {Family::kObject, Family::kComposite}) : type.family == Family::kArray));
  }

  // Plans a list for an array column. PostgreSQL has one type for arrays of any number of dimensions, so an inner list
  // is planned with the type of the whole array again.
  void plan_array(const detail::Shape& shape, const ColumnType& type, Conversion& to) {
    const ColumnType& item_type = type.parts.front();
    const detail::Shape& item = plain_shape(shape.item());
    // Tuples can read the inner dimension too.
    const bool is_inner_tuple =
        !writes_ && item.kind == Is::kTuple && !takes_any_cell(item_type) && item_type.family != Family::kComposite;
    const bool is_dimension = (is_list(item) || is_inner_tuple) && item_type.family != Family::kArray;
    to.form = Form::kArray;
    to.parts.push_back(plan(shape.item(), is_dimension ? type : item_type, true));
    to.parts.front().is_dimension = is_dimension;
  }

  // Plans a struct or a tuple for a composite type. A struct matches the attributes by name, and a tuple by their
  // order.
  void plan_composite(const detail::Shape& shape, const ColumnType& type, Conversion& to) {
    const auto members = shape.members();
    const bool is_tuple = shape.kind == Is::kTuple;
    require(!is_tuple || members.size() == type.parts.size());
    const std::vector<std::string_view> names(type.names.begin(), type.names.end());
    const auto bindings = detail::bind_columns(members, names);
    to.form = Form::kComposite;
    to.parts.resize(names.size());
    for (std::size_t i = 0; i < members.size(); ++i) {
      const detail::MemberShape& member = members[i];
      const std::size_t at = is_tuple ? i : bindings[i].column.value_or(names.size());
      // The type has no attribute for this member. For reading, an optional member needs none.
      if (at == names.size() && !writes_ && member.shape().kind == Is::kOptional) continue;
      require(is_tuple || (at < names.size() && bindings[i].doubt(names, "").empty()),
              ", because it needs exactly one attribute for " + detail::quoted_start(member.name));
      to.parts[at] = plan(member.shape(), type.parts[at], true);
      to.parts[at].offset = member.offset;
    }
  }

  Connection& connection_;
  Conversions& all_;
  const bool writes_;
  // The next two texts describe the column and the member in messages.
  const std::string column_;
  const std::string member_;
  const std::shared_ptr<SingleWarning> rounding_;
};

}  // namespace

void SingleWarning::log() {
  if (!is_logged_ && !is_logged_.exchange(true)) detail::log(LogLevel::kWarning, "postgres", text_);
}

std::shared_ptr<SingleWarning> Conversions::warning(const std::string& text) {
  std::shared_ptr<SingleWarning>& known = warnings_[text];
  if (!known) known = std::make_shared<SingleWarning>(connection_.message(text));
  return known;
}

ColumnType Conversions::describe(Oid type, int modifier) {
  // Types with lower numbers are built in. A migration may change the others, so they are not cached.
  constexpr Oid kFirstChangeableType = 10'000;
  if (const auto known = built_in_.find({type, modifier}); known != built_in_.end()) return known->second;
  ColumnType described = describe_type(connection_, type, modifier);
  if (type < kFirstChangeableType) built_in_[{type, modifier}] = described;
  return described;
}

ColumnType Conversions::for_writing(Field& field, Oid type, int modifier, const std::string& column) {
  ColumnType described = describe(type, modifier);
  // `true` plans for writing.
  ConversionPlanner planner(connection_, *this, true, field, column, described);
  field.conversion = std::make_shared<Conversion>(planner.plan(field.member->shape(), described));
  return described;
}

std::string Conversions::for_reading(Field& field, Oid type, const std::string& column, const std::string& expression) {
  const ColumnType described = describe(type, -1);
  // `false` plans for reading.
  ConversionPlanner planner(connection_, *this, false, field, column, described);
  field.conversion = std::make_shared<Conversion>(planner.plan(field.member->shape(), described));
  return (is_read_as_json(*field.conversion) ? "pg_catalog.to_json(" : "(") + expression + ")";
}

}  // namespace penstock::postgres
