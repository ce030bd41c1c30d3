#include "client/verify/comparison.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "client/keyed/round_bytes.hpp"
#include "client/verify/task_text.hpp"
#include "penstock/detail/tasks/keyed_batch.hpp"
#include "penstock/detail/tasks/task_context.hpp"
#include "penstock/task.hpp"

namespace penstock::client {
namespace {

using detail::AccumulateItem;
using Found = std::optional<Difference>;

// The result in the signature of a task of transform_reduce() begins with this word.
constexpr std::string_view kReduction = "reduce";

// The encoded input and both encoded results of a task that has succeeded in both processes.
struct BothResults {
  std::string_view input;
  std::string_view on_worker;
  std::string_view here;
};

std::string text_of_result(std::string_view type, const TaskResult& result) {
  if (result.error) return "throws " + *result.error;
  if (result.value.empty()) return "drops it";
  const bool is_filter = type == "filter" || type == "remove";
  return is_filter ? "keeps it" : "returns " + text_of_value(type, result.value);
}

// Long results can differ only after the part that the log shows.
Difference difference_of(std::string input, std::string_view type, const TaskResult& on_worker,
                         const TaskResult& here) {
  Difference found{std::move(input), text_of_result(type, on_worker), text_of_result(type, here)};
  if (found.here != found.on_worker) return found;
  const auto equal_bytes = std::ranges::mismatch(on_worker.value, here.value).in1 - on_worker.value.begin();
  found.here = "returns a value that differs after " + std::to_string(equal_bytes) + " of " +
               std::to_string(on_worker.value.size()) + " bytes";
  return found;
}

std::string text_of_element(std::string_view type, std::string_view bytes) {
  return "the element " + text_of_value(type, bytes);
}

TaskResult result_of_item(const AccumulateItem& item) {
  if (item.ok) return {item.value, std::nullopt};
  return {{}, item.error_type + ": " + item.error_text};
}

Found compare_states(const SignatureParts& types, const std::string& input, std::string_view on_worker,
                     std::string_view here) {
  if (on_worker == here) return std::nullopt;
  const auto text = [&](std::string_view state) {
    return "leaves the state " + text_of_value(types.arguments.front(), state);
  };
  return Difference{input, text(on_worker), text(here)};
}

// The format is that of accumulate_batch.hpp.
Found compare_accumulated(const SignatureParts& types, const BothResults& task) {
  detail::AccumulateOutput on_worker;
  detail::AccumulateOutput here;
  if (!detail::decode_error(task.on_worker, on_worker).empty() || !detail::decode_error(task.here, here).empty())
    return {};
  Decoder input(task.input);
  std::string_view state;
  bool flag = false;
  std::size_t elements = 0;
  bool is_readable = input.view(state) && input.read(flag) && input.length(elements, 1);
  std::string element_text = "a large element";
  for (std::size_t i = 0; i < std::min(on_worker.items.size(), here.items.size()); ++i) {
    // An element that was stored on a worker has no length, so the later ones cannot be found.
    std::string_view element;
    is_readable = is_readable && input.view(element) && input.read(flag) && !flag;
    element_text = is_readable ? text_of_element(types.arguments.back(), element) : "a large element";
    const TaskResult there = result_of_item(on_worker.items[i]);
    const TaskResult own = result_of_item(here.items[i]);
    if (there != own) return difference_of(element_text, types.result, there, own);
  }
  return compare_states(types, element_text, on_worker.state, here.state);
}

AccumulateItem take_keyed_item(detail::KeyedBatchReader& output) {
  AccumulateItem item{true, std::string(output.text()), "", "", ""};
  if (item.value.empty()) detail::decode_error(output.text(), item);
  return item;
}

// The format is that of keyed_batch.hpp. Either process may have run out of time before the last key.
Found compare_keyed(const SignatureParts& types, const BothResults& task) {
  detail::KeyedBatchReader input(task.input);
  detail::KeyedBatchReader on_worker(task.on_worker);
  detail::KeyedBatchReader here(task.here);
  on_worker.text();  // the name of the worker
  here.text();
  const std::string_view result_type = types.result.substr(std::string_view("keyed").size());
  while (!input.is_at_end() && !on_worker.is_at_end() && !here.is_at_end()) {
    input.text();  // the state
    std::string_view element;
    for (std::uint32_t left = input.number(); left > 0 && input.is_valid(); --left) {
      element = input.text();
      const AccumulateItem there = take_keyed_item(on_worker);
      const AccumulateItem own = take_keyed_item(here);
      if (result_of_item(there) == result_of_item(own)) continue;
      return difference_of(text_of_element(types.arguments.back(), element), result_type, result_of_item(there),
                           result_of_item(own));
    }
    const std::string element_text = text_of_element(types.arguments.back(), element);
    if (Found found = compare_states(types, element_text, on_worker.text(), here.text())) return found;
    on_worker.number();  // the run time
    here.number();
  }
  return std::nullopt;
}

// Names a key of a round by its first element. The format is that of round_bytes.hpp.
std::string text_of_key(const SignatureParts& types, std::string_view round, std::uint32_t key) {
  detail::RoundReader input(round);
  input.plain<detail::RoundHead>();
  input.text();  // the keys
  while (!input.empty()) {
    const auto owner = input.plain<std::uint32_t>();
    input.plain<detail::ElementHead>();
    const std::string_view element = input.text();
    if (owner == key) return "the key of " + text_of_element(types.arguments.back(), element);
  }
  return "the timers of a key";
}

// An error in an effect log has the name of its worker and the attempt. Then only the states can be compared.
Found compare_effects(const SignatureParts& types, const BothResults& task, bool has_errors) {
  const auto without_costs = [](std::string_view output) {
    return output.substr(0, output.size() - sizeof(detail::RoundCosts));
  };
  detail::RoundReader on_worker(without_costs(task.on_worker));
  detail::RoundReader here(without_costs(task.here));
  on_worker.text();  // the name of the worker
  here.text();
  for (std::uint32_t key = 0; !on_worker.empty() && !here.empty(); ++key) {
    const bool has_same_effects = on_worker.text() == here.text() || has_errors;
    const bool has_same_state = on_worker.text() == here.text();
    if (!has_same_effects || !has_same_state) {
      return Difference{text_of_key(types, task.input, key),
                        has_same_effects ? "leaves one state" : "has one set of results, timers and errors",
                        has_same_effects ? "leaves another" : "has another"};
    }
    on_worker.plain<detail::KeyTail>();
    here.plain<detail::KeyTail>();
  }
  return std::nullopt;
}

// Only the stages of a stream have a node. They get their extra arguments apart from the element.
std::string text_of_input(const detail::Stage& first, std::string_view input) {
  const SignatureParts types(first.signature);
  // The input of transform_reduce() begins with the position and the number of its elements.
  if (std::uint64_t position = 0, count = 0; types.result.starts_with(kReduction)) {
    Decoder head(input);
    head.read(position);
    head.read(count);
    if (count == 1) return "the element at the position " + std::to_string(position);
    return "the elements at the positions " + std::to_string(position) + " to " + std::to_string(position + count - 1);
  }
  if (first.node == 0) return "the arguments " + text_of_arguments(types, input);
  return text_of_element(types.arguments.empty() ? "" : types.arguments.front(), input);
}

// Returns the type of what the last stage encodes. The signature of some stages has only that of a part.
std::string type_of_result(const SignatureParts& last, const detail::TaskEntry& entry) {
  if (*entry.result == typeid(detail::FlattenOutput) || *entry.result == typeid(detail::KeyedOutput)) return "";
  if (last.result.starts_with(kReduction)) return std::string(without_function(last.result.substr(kReduction.size())));
  return std::string(last.result);
}

}  // namespace

std::optional<Difference> run_and_compare(const std::vector<detail::Stage>& stages, const detail::BoundPlan& plan,
                                          std::string_view input, const TaskResult& on_worker) {
  std::string output;
  detail::task_context().evidence = {};
  const std::optional<detail::TaskFailure> failure = plan.run(input, output);
  if (failure && failure->missing) return std::nullopt;  // The program has dropped a broadcast value meanwhile.
  TaskResult here{output, std::nullopt};
  if (failure) here.error = failure->type + ": " + failure->text;
  if (here == on_worker) return std::nullopt;

  const SignatureParts last(stages.back().signature);
  const detail::TaskEntry& entry = *plan.steps().back().entry;
  const bool is_accumulated = *entry.result == typeid(detail::AccumulateOutput);
  const bool has_state = is_accumulated || *entry.result == typeid(detail::KeyedBatchOutput);
  if (has_state && !here.error && !on_worker.error) {
    const BothResults task{input, on_worker.value, output};
    if (is_accumulated) return compare_accumulated(last, task);
    if (last.result.starts_with("keyed")) return compare_keyed(last, task);
    return compare_effects(last, task, !detail::task_context().evidence.first_error.empty());
  }
  if (has_state) return difference_of("some elements", "", on_worker, here);
  return difference_of(text_of_input(stages.front(), input), type_of_result(last, entry), on_worker, here);
}

}  // namespace penstock::client
