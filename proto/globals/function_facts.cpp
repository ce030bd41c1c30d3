#include "proto/globals/function_facts.hpp"

#include <bit>
#include <map>
#include <set>

namespace penstock::proto_globals {
namespace {

// Runs a function with only the fixed addresses in its registers. Where two paths meet, a register keeps what is known on
// either of them, because an address too many does no harm.
class Interpreter {
 public:
  Interpreter(std::span<const Instruction> function, Range module, Range constants)
      : function_(function), module_(module), constants_(constants) {}

  // Returns whether it has learnt something about code that it has already passed.
  bool run(FunctionFacts& out) {
    out = {};
    has_jumped_back_ = false;
    Registers now{};
    bool falls_through = true;
    for (const Instruction& each : function_) {
      const auto jumped = at_targets_.find(each.address);
      // Code without a known jump to it is a case of a switch, or handles an exception.
      if (!falls_through && jumped != at_targets_.end()) now = {};
      if (!falls_through && jumped == at_targets_.end()) merge(now = at_switch_, before_jump_);
      if (jumped != at_targets_.end()) merge(now, jumped->second);
      if (jumped != at_targets_.end() || each.chooses || each.flow != Flow::kNext) {
        loaded_.clear();
        has_scrambled_ = false;
      }
      step(each, now, out);
      falls_through = each.flow != Flow::kJump && each.flow != Flow::kReturn;
      if (each.flow == Flow::kJump) before_jump_ = now;
    }
    return has_jumped_back_;
  }

 private:
  using Effect = Instruction::Effect;
  using Flow = Instruction::Flow;
  using Registers = std::array<Known, kRegisters + 1>;

  static bool merge(Registers& to, const Registers& from) {
    bool has_learnt = false;
    for (int i = 0; i < kRegisters; ++i) {
      if (!to.at(i).is_empty() || from.at(i).is_empty()) continue;
      to.at(i) = from.at(i);
      has_learnt = true;
    }
    return has_learnt;
  }

  Known sum_of(const Instruction& each, const Registers& now) const {
    const bool has_both = each.base != kNoRegister && each.index != kNoRegister;
    if (module_.contains(each.offset)) return {each.offset, 0, each.base == kNoRegister && each.index == kNoRegister};
    // The index can be the address too, if the base is a number.
    const Known& base = now.at(each.base);
    const Known& index = now.at(each.index);
    Known sum = has_both && base.address == 0 && (index.address != 0 || base.is_empty()) ? index : base;
    sum.is_exact = sum.is_exact && each.index == kNoRegister;
    if (sum.address != 0) sum.address += each.offset;
    return sum;
  }

  // Returns what a load gives.
  Known access(const Instruction& each, const Known& sum, FunctionFacts& out) {
    if (sum.address == 0) {
      if (sum.loaded_from != 0) out.push_back({Fact::Kind::kDereference, {sum.loaded_from}});
      return {};
    }
    const bool is_constant = sum.is_exact && each.size == kWord && constants_.contains(sum.address);
    if (is_constant) {
      // The table of the dynamic linker has the addresses of functions and variables.
      const Known value{number_at(sum.address), sum.address};
      if (each.flow == Flow::kNext) out.push_back({Fact::Kind::kTake, value});
      return value;
    }
    const auto add = [&](Fact::Kind kind) { out.push_back({kind, {sum.address, 0, sum.is_exact}, each.size}); };
    if (each.effect == Effect::kLoad || each.effect == Effect::kModify) add(Fact::Kind::kLoad);
    if (each.effect == Effect::kLoad) loaded_.insert(sum.address);
    if (each.effect == Effect::kStore) {
      add(Fact::Kind::kStore);
      out.back().scrambles = has_scrambled_ && each.stores_integer && sum.is_exact && loaded_.contains(sum.address);
    }
    if (each.effect == Effect::kCount || each.effect == Effect::kModify) add(Fact::Kind::kCount);
    return sum.is_exact ? Known{0, sum.address} : Known{};
  }

  void jump(const Instruction& each, const Known& target, const Registers& now, FunctionFacts& out) {
    const bool stays = target.address >= function_.front().address && target.address <= function_.back().address;
    if (each.flow != Flow::kCall && stays) {
      has_jumped_back_ |= merge(at_targets_[target.address], now) && target.address <= each.address;
    } else if (!target.is_empty() && target.is_exact) {
      out.push_back({Fact::Kind::kCall, target, 0, {now[0], now[1]}});
    } else if (each.flow == Flow::kJump) {
      at_switch_ = now;
    }
  }

  void step(const Instruction& each, Registers& now, FunctionFacts& out) {
    has_scrambled_ |= each.scrambles;
    if (module_.contains(each.constant)) out.push_back({Fact::Kind::kTake, {each.constant}});
    Known value = each.effect != Effect::kNone ? sum_of(each, now) : Known{};
    if (each.effect == Effect::kCompute) {
      if (each.flow == Flow::kNext && value.address != 0 && (each.offset != 0 || each.base != kNoRegister))
        out.push_back({Fact::Kind::kTake, {value.address, 0, value.is_exact}});
    } else if (each.effect != Effect::kNone && each.effect != Effect::kPage) {
      value = access(each, value, out);
    }
    if (each.flow != Flow::kNext && each.flow != Flow::kReturn) jump(each, value, now, out);
    if (Known& base = now.at(each.base); base.address != 0) base.address += each.step;
    for (std::uint64_t left = each.overwritten; left != 0; left &= left - 1) now.at(std::countr_zero(left)) = {};
    if (each.result != kNoRegister) now.at(each.result) = value;
  }

  const std::span<const Instruction> function_;
  const Range module_;
  const Range constants_;
  std::map<Word, Registers> at_targets_;
  Registers at_switch_{};
  Registers before_jump_{};
  bool has_jumped_back_ = false;
  // These two describe the instructions since the last condition or jump.
  std::set<Word> loaded_;
  bool has_scrambled_ = false;
};

}  // namespace

FunctionFacts facts_of(std::span<const Instruction> function, Range module, Range constants) {
  constexpr int kMostRounds = 4;
  Interpreter interpreter(function, module, constants);
  FunctionFacts facts;
  for (int round = 1; interpreter.run(facts) && round < kMostRounds;) ++round;
  return facts;
}

}  // namespace penstock::proto_globals
