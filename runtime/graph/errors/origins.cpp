// Turns the position of an element in its file or topic into one number, and that number back into a position for an
// error message. It also decides whether the number that reaches a node still belongs to the element.
#include "runtime/graph/errors/origins.hpp"

#include <deque>

#include <array>
#include "runtime/graph/topology/walk.hpp"

namespace penstock {

std::string ElementOrigin::text() const {
  if (!topic.empty())
    return "topic " + topic + ", partition " + std::to_string(partition) + ", offset " + std::to_string(offset);
  if (file.empty() || (line == 0 && row == 0)) return file;
  return file + (row > 0 ? ", row " + std::to_string(row) : ", line " + std::to_string(line));
}

namespace detail {
namespace {

// The count of different spans, after which their numbers repeat.
constexpr std::uint64_t kSpanNumbers = (std::uint64_t{1} << kOriginNumberBits) / kPositionsOfSpan;

// Says which positions of which file or partition the kPositionsOfSpan numbers of one span stand for.
struct OriginSpan {
  std::uint64_t number = 0;
  std::string name = {};
  OriginMaker::Unit unit = {};
  std::int32_t partition = -1;
  std::uint64_t first = 0;
};

// Returns the last spans of the process, the oldest first. Their numbers are consecutive.
std::deque<OriginSpan>& origin_spans() PENSTOCK_REQUIRES(shape_mutex()) {
  static auto* const spans = new std::deque<OriginSpan>;  // clients report during exit()
  return *spans;
}

}  // namespace

void OriginMaker::reserve(const std::string& name, Unit unit, std::uint64_t first, std::uint64_t count,
                          std::int32_t partition) {
  const std::uint64_t needed = count / kPositionsOfSpan + 1;
  const MutexLock lock(shape_mutex());
  std::deque<OriginSpan>& spans = origin_spans();
  // The numbers must not wrap within the range, and span 0 is that of kUnknownOrigin.
  if (next_span % kSpanNumbers + needed >= kSpanNumbers) {
    next_span = (next_span / kSpanNumbers + 1) * kSpanNumbers + 1;
    spans.clear();
  }
  const std::uint64_t number = next_span % kSpanNumbers;
  for (std::uint64_t i = 0; i < needed; ++i, ++next_span) {
    spans.push_back({number + i, name, unit, partition, first + i * kPositionsOfSpan});
    if (spans.size() > kMostOriginSpans) spans.pop_front();
  }
  at_zero_ = kOriginBit + number * kPositionsOfSpan - first;
  begin_ = first;
  end_ = first + needed * kPositionsOfSpan;
  renews_at_ = next_span + kMostOriginSpans / 2;
}

// Lines are counted from 1, so the line 0 is free to mean the file itself.
OriginId origin_of_file(const std::string& path) { return OriginMaker().make(path, OriginMaker::Unit::kLine, 0); }

ElementOrigin find_origin(OriginId id) {
  const std::deque<OriginSpan>& spans = origin_spans();
  if (!is_origin(id) || spans.empty()) return {};
  const std::uint64_t index = id / kPositionsOfSpan % kSpanNumbers - spans.front().number;
  if (index >= spans.size()) return {};  // also for a forgotten span, whose index has wrapped around
  const OriginSpan& span = spans[index];
  const std::uint64_t position = span.first + id % kPositionsOfSpan;
  if (span.unit == OriginMaker::Unit::kLine) return {.file = span.name, .line = position};
  if (span.unit == OriginMaker::Unit::kRow) return {.file = span.name, .row = position};
  return {.topic = span.name, .partition = span.partition, .offset = static_cast<std::int64_t>(position)};
}

// Custom nodes declare no facts, so a node with the default facts is trusted only if it has no state or no input.
bool keeps_origins(NodeBase& node) {
  const NodeFacts facts = node.facts();
  if (facts.borrows_origin) return false;
  return facts.elements != ElementUse::kUnknown || facts.role != Role::kMap || facts.has_table ||
         node.life()->is_stateless() || node.inlets().empty();
}

// Walks upstream, and asks each node whether it keeps origins. The answer is valid until the edges of a graph change.
bool gets_true_origins(NodeBase& node) {
  struct Answer {
    std::uint64_t node = 0;
    std::uint64_t shape = 0;  // the shape_version() of the answer
    bool are_true = false;
  };
  static constinit std::array<Answer, 64> answers{};  // cached, because a node may fail for very many elements
  const std::uint64_t id = node.life()->id();
  Answer& known = answers[id % answers.size()];
  if (known.node == id && known.shape == shape_version()) return known.are_true;
  bool are_true = true;
  walk_along({&node}, Direction::kUp, [&](const GraphEdge& edge) {
    // The rows of a table give no results, but they may become dead letters.
    NodeBase& to = edge.inlet.node();
    // The walk skips the input that fills the table of a look_up(), because those rows give no results. It follows that
    // input if the rows may become dead letters.
    if (&to != &node && to.facts().has_table && to.dead_letter() == nullptr && &edge.inlet != to.inlets().front())
      return false;
    are_true = are_true && (edge.has_dead_letters || keeps_origins(edge.from));
    return are_true;
  });
  known = {id, shape_version(), are_true};
  return are_true;
}

ElementOrigin origin_at(NodeBase& node, const Delivery& delivery) {
  if (!is_origin(delivery.origin())) return {};
  const MutexLock lock(shape_mutex());
  return gets_true_origins(node) ? find_origin(delivery.origin()) : ElementOrigin();
}

}  // namespace detail
}  // namespace penstock
