// Makes and runs the steps for records, unions and containers. scalars.cpp has those for single values.
#include "runtime/connectors/schemas/avro/plan.hpp"

#include <bit>

#include "penstock/detail/utf8.hpp"
#include "penstock/formats/json.hpp"
#include "runtime/formats/cells.hpp"
#include "runtime/formats/column_binding.hpp"

namespace penstock::schemas {
namespace {

void refuse_step(const Step& step, AvroInput& /*in*/, void* /*to*/) { throw step.refusal; }

Step::Read* refusing(Step& step, Mismatch why) {
  step.refusal = std::move(why);
  return &refuse_step;
}

void read_branch(const Step& step, AvroInput& in, void* to) { (*step.parts[in.index(step.parts.size())].step)(in, to); }

void read_nothing(const Step& step, AvroInput& /*in*/, void* to) { step.shape->clear(to); }

void read_present(const Step& step, AvroInput& in, void* to) {
  step.shape->add(to, [&](void* /*key*/, void* item) { (*step.parts.front().step)(in, item); });
}

// As in JSON, a text such as "N/A" leaves an optional number or time empty.
void read_unless_nothing(const Step& step, AvroInput& in, void* to) {
  AvroInput ahead = in;
  if (!detail::means_nothing(ahead.bytes(), step.shape->item())) return read_present(step, in, to);
  in = ahead;
  step.shape->clear(to);
}

// An optional member may have a default value, which a missing field must not leave in place.
void clear_absent(const Step& step, void* to) {
  for (std::uint32_t bits = step.absent; bits != 0; bits &= bits - 1) {
    const detail::MemberShape& member = step.shape->members()[static_cast<std::size_t>(std::countr_zero(bits))];
    if (member.shape().kind == Shape::Kind::kOptional) member.shape().clear(static_cast<char*>(to) + member.offset);
  }
}

void read_fields(const Step& step, AvroInput& in, void* to) {
  const AvroInput::Level level(in);
  const Step::Part* part = step.parts.data();
  try {
    for (const Step::Part* const end = part + step.parts.size(); part != end; ++part) {
      if (part->step != nullptr) {
        (*part->step)(in, static_cast<char*>(to) + part->offset);
      } else {
        in.skip(*part->type);
      }
    }
  } catch (Mismatch& mismatch) {
    mismatch.within(step.type->names[part->field]);
    throw;
  }
  clear_absent(step, to);
}

void read_item(const Step& item, std::size_t index, AvroInput& in, void* to) {
  try {
    item(in, to);
  } catch (Mismatch& mismatch) {
    mismatch.within("[" + std::to_string(index) + "]");
    throw;
  }
}

void read_list(const Step& step, AvroInput& in, void* to) {
  step.shape->clear(to);
  in.each_item([&](std::size_t index) {
    step.shape->add(to, [&](void* /*key*/, void* item) { read_item(*step.parts.front().step, index, in, item); });
  });
}

// Reads an array into a std::array or a tuple. `parts` has one entry for a std::array.
void read_fixed_list(const Step& step, AvroInput& in, void* to) {
  const bool is_tuple = step.shape->kind == Shape::Kind::kTuple;
  const std::size_t length = is_tuple ? step.parts.size() : static_cast<std::size_t>(step.shape->count);
  const auto refuse_length = [length] {
    throw Mismatch{"the array does not have " + std::to_string(length) + " items"};
  };
  const std::size_t items = in.each_item([&](std::size_t index) {
    if (index == length) refuse_length();
    const Step::Part& part = step.parts[is_tuple ? index : 0];
    char* const item = static_cast<char*>(to) + part.offset + (is_tuple ? 0 : index * step.shape->size);
    read_item(*part.step, index, in, item);
  });
  if (items != length) refuse_length();
}

void read_entries(const Step& step, AvroInput& in, void* to) {
  step.shape->clear(to);
  in.each_item([&](std::size_t /*index*/) {
    const std::string_view name = in.bytes();
    if (!detail::is_utf8(name)) refuse_value(name, "is not UTF-8");
    step.shape->add(to, [&](void* key, void* item) {
      in_part(name, [&] {
        store_text(name, step.shape->key(), key);
        (*step.parts.front().step)(in, item);
      });
    });
  });
}

// Serves the rare pairs for which JSON has a rule already, such as a map for a struct.
void read_through_json(const Step& step, AvroInput& in, void* to) {
  std::string json;
  read_as_json(*step.type, in, json);
  store_json(json, *step.shape, to);
}

void read_contained_json(const Step& step, AvroInput& in, void* to) {
  const std::string_view text = in.bytes();
  store_json(text == kUnavailableValue ? to_json(text) : std::string(text), *step.shape, to);
}

}  // namespace

void store_json(std::string_view json, const Shape& shape, void* to) {
  try {
    detail::read_json(json, shape, to, nullptr);
  } catch (const RecordError& error) {
    // The message begins with "parse_json(): ", and then names the key, if there is one.
    std::string_view why = error.what();
    why.remove_prefix(why.find(": ") + 2);
    if (!error.column().empty()) why.remove_prefix(("key " + detail::quoted_start(error.column()) + ": ").size());
    throw Mismatch{std::string(why), error.column()};
  }
}

std::uint32_t read_leniently(const Step& step, AvroInput& in, void* to) {
  std::uint32_t missing = step.absent;
  for (const Step::Part& part : step.parts) {
    AvroInput value = in;
    in.skip(*part.type);
    if (part.step == nullptr) continue;
    // Most other values of a deletion are null, and an exception for each of them would be slow.
    const Step* reader = part.step;
    if (reader->read == &read_branch) reader = reader->parts[value.index(reader->parts.size())].step;
    bool is_read = reader->read != &refuse_step;
    try {
      if (is_read) (*reader)(value, static_cast<char*>(to) + part.offset);
    } catch (const Mismatch&) {
      is_read = false;
    }
    if (!is_read) missing |= 1U << part.member;
  }
  return missing;
}

// Few rows have the placeholder in a member that cannot hold a text, so it looks for that only after a failure.
std::uint32_t read_changed_fields(const Step& step, AvroInput& in, void* to) {
  const AvroInput start = in;
  try {
    step(in, to);
    return 0;
  } catch (const Mismatch&) {
    if (step.read != &read_fields || start.rest().find(kUnavailableValue) == std::string_view::npos) throw;
  }
  in = start;
  std::uint32_t unchanged = 0;
  for (const Step::Part& part : step.parts) {
    AvroInput value = in;
    in.skip(*part.type);
    if (part.step == nullptr) continue;
    // The index of a branch and the length come before the text.
    const std::string_view bytes = value.rest().substr(0, value.rest().size() - in.rest().size());
    if (bytes.ends_with(kUnavailableValue) && bytes.size() <= kUnavailableValue.size() + 2) {
      unchanged |= 1U << part.member;
    } else {
      in_part(step.type->names[part.field], [&] { (*part.step)(value, static_cast<char*>(to) + part.offset); });
    }
  }
  clear_absent(step, to);
  return unchanged;
}

// A step is known before its parts are, so a record that contains itself refers to its own step.
const Step& Plan::resolve(const AvroType& type, const Shape& shape) {
  const Step*& known = known_[{&type, &shape}];
  if (known != nullptr) return *known;
  Step& step = steps_.emplace_back(Step{.type = &type, .shape = &shape});
  known = &step;
  // An optional and a union each add a step to a level of the message.
  step.read = ++level_ > 3 * kMostLevels ? refusing(step, {"it is nested too deeply"}) : choose(step);
  --level_;
  return step;
}

Step::Read* Plan::choose(Step& step) {
  using Is = AvroType::Kind;
  using To = Shape::Kind;
  const AvroType& type = *step.type;
  const Shape& shape = *step.shape;
  if (type.kind == Is::kUnion) {
    for (const AvroType* const branch : type.parts) step.parts.push_back({&resolve(*branch, shape)});
    return &read_branch;
  }
  if (shape.kind == To::kOptional) {
    if (type.kind == Is::kNull) return &read_nothing;
    const Shape& item = shape.item();
    step.parts.push_back({&resolve(type, item)});
    return type.kind == Is::kString && item.kind < To::kOptional && !detail::is_text(item) ? &read_unless_nothing
                                                                                           : &read_present;
  }
  if (type.meaning == AvroType::Meaning::kJson && shape.kind > To::kOptional) return &read_contained_json;
  if (shape.kind == To::kJson) return &read_through_json;
  if (type.kind == Is::kNull) return refusing(step, {"it is null. To allow that, make the member a std::optional"});
  Step::Read* read = nullptr;
  if (type.kind == Is::kRecord && (shape.kind == To::kStruct || shape.kind == To::kTuple)) {
    read = choose_for_record(step);
  } else if (type.kind == Is::kArray) {
    read = choose_for_array(step);
  } else if (type.kind == Is::kMap && shape.kind == To::kMap) {
    step.parts.push_back({&resolve(*type.parts.front(), shape.item())});
    read = &read_entries;
  } else if ((type.kind == Is::kMap && shape.kind == To::kStruct) ||
             (type.kind == Is::kRecord && shape.kind == To::kMap)) {
    read = &read_through_json;
  } else {
    read = scalar_reader(step);
  }
  if (read != nullptr) return read;
  const bool lacks_unit =
      type.is_whole_number() && type.unit == 0 && (shape.kind == To::kTime || shape.kind == To::kDate);
  return refusing(step, {std::string("its type is ") + type.kind_name() +
                         (lacks_unit ? ", and its schema has no unit of time. Make the member an integer"
                                     : ", which does not fit its member")});
}

// A struct takes its fields by name, and a tuple by their order.
Step::Read* Plan::choose_for_record(Step& step) {
  const AvroType& type = *step.type;
  const auto members = step.shape->members();
  const bool is_tuple = step.shape->kind == Shape::Kind::kTuple;
  if (is_tuple && members.size() != type.parts.size()) return nullptr;
  const std::vector<std::string_view> names(type.names.begin(), type.names.end());
  const auto bindings = is_tuple ? detail::PerColumn<detail::ColumnBinding>() : detail::bind_columns(members, names);
  for (std::size_t field = 0; field < names.size(); ++field)
    step.parts.push_back({nullptr, type.parts[field], 0, field});
  Step::Read* read = &read_fields;
  for (std::size_t i = 0; i < members.size(); ++i) {
    const std::string doubt = is_tuple ? "" : bindings[i].doubt(names, "the record");
    if (const auto field = is_tuple ? i : bindings[i].column; field && doubt.empty()) {
      step.parts[*field] = {&resolve(*type.parts[*field], members[i].shape()), type.parts[*field], members[i].offset,
                            *field, i};
      continue;
    }
    step.absent |= 1U << i;
    if (read != &read_fields || (doubt.empty() && members[i].shape().kind == Shape::Kind::kOptional)) continue;
    const std::string missing =
        "the field is missing. To allow that, make the member a std::optional. The record has " +
        detail::list_of_columns(names);
    read = refusing(step, {doubt.empty() ? missing : doubt, std::string(members[i].name)});
  }
  std::erase_if(step.parts, [](const Step::Part& part) { return part.step == nullptr && part.type->is_empty; });
  return read;
}

Step::Read* Plan::choose_for_array(Step& step) {
  const AvroType& item = *step.type->parts.front();
  const Shape& shape = *step.shape;
  if (shape.kind == Shape::Kind::kTuple) {
    for (const detail::MemberShape& member : shape.members())
      step.parts.push_back({&resolve(item, member.shape()), &item, member.offset});
    return &read_fixed_list;
  }
  if (shape.kind != Shape::Kind::kList && shape.kind != Shape::Kind::kArray) return nullptr;
  step.parts.push_back({&resolve(item, shape.item())});
  return shape.kind == Shape::Kind::kList ? &read_list : &read_fixed_list;
}

}  // namespace penstock::schemas
