#include "proto/globals/instructions.hpp"

#define CAPSTONE_AARCH64_COMPAT_HEADER  // keeps the names of ARM64 in version 6
#include <capstone/capstone.h>
#include <dlfcn.h>

#include <algorithm>
#include <array>
#include <initializer_list>
#include <span>
#include <utility>

#include "absl/strings/str_cat.h"

namespace penstock::proto_globals {
namespace {

using Effect = Instruction::Effect;
using Flow = Instruction::Flow;

// The library is loaded at its first use, because its tables would cost each worker process 2 MiB.
struct Capstone {
  void* const library = dlopen(absl::StrCat("libcapstone.so.", CS_API_MAJOR).c_str(), RTLD_NOW | RTLD_LOCAL);
  const std::string problem = library != nullptr ? "" : dlerror();

  template <class Function>
  Function* find(const char* name) const {
    return library != nullptr ? reinterpret_cast<Function*>(dlsym(library, name)) : nullptr;
  }
  decltype(&cs_open) const open = find<decltype(cs_open)>("cs_open");
  decltype(&cs_option) const option = find<decltype(cs_option)>("cs_option");
  decltype(&cs_malloc) const allocate = find<decltype(cs_malloc)>("cs_malloc");
  decltype(&cs_disasm_iter) const next = find<decltype(cs_disasm_iter)>("cs_disasm_iter");

  struct Decoder {
    csh handle = 0;
    cs_insn* instruction = nullptr;
  };
  std::array<Decoder, 2> decoders;  // by architecture
};

Capstone& capstone() {
  static auto& library = *new Capstone;
  return library;
}

bool begins_with_any(std::string_view name, std::initializer_list<std::string_view> beginnings) {
  return std::ranges::any_of(beginnings, [name](std::string_view beginning) { return name.starts_with(beginning); });
}

std::uint64_t bit_of(int number) { return std::uint64_t{1} << number; }

// ---- x86-64 -------------------------------------------------------------------------------------

int x86_register(unsigned name) {
  constexpr std::array<std::array<unsigned, 2>, 7> kOld{{{X86_REG_RDI, X86_REG_EDI},
                                                         {X86_REG_RSI, X86_REG_ESI},
                                                         {X86_REG_RDX, X86_REG_EDX},
                                                         {X86_REG_RCX, X86_REG_ECX},
                                                         {X86_REG_RAX, X86_REG_EAX},
                                                         {X86_REG_RBX, X86_REG_EBX},
                                                         {X86_REG_RBP, X86_REG_EBP}}};
  if (name >= X86_REG_R8 && name <= X86_REG_R15) return static_cast<int>(name - X86_REG_R8) + 8;
  if (name >= X86_REG_R8D && name <= X86_REG_R15D) return static_cast<int>(name - X86_REG_R8D) + 8;
  const auto* const old =
      std::ranges::find_if(kOld, [name](const auto& both) { return both[0] == name || both[1] == name; });
  return old != kOld.end() ? static_cast<int>(old - kOld.begin()) : kNoRegister;
}

// Capstone's own flags for reading and writing are wrong for many instructions, so this goes by their names.
Effect effect_on_first_operand(std::string_view name) {
  if (begins_with_any(name, {"mov", "vmov", "set", "fst", "fist", "pextr", "vpextr", "vextract"}))
    return Effect::kStore;
  if (name == "add" || name == "inc") return Effect::kCount;
  const bool only_reads = name == "cmp" || name == "bt" ||
                          begins_with_any(name, {"test", "push", "call", "j", "f", "div", "idiv", "mul", "imul"});
  return only_reads ? Effect::kLoad : Effect::kModify;
}

Instruction describe_x86(const cs_insn& from) {
  constexpr std::uint64_t kLostInCalls = 0x0F1F;
  const std::string_view whole_name = from.mnemonic;
  const std::string_view name = whole_name.substr(whole_name.rfind(' ') + 1);  // after a prefix such as "lock"
  const std::span operands(from.detail->x86.operands, from.detail->x86.op_count);
  Instruction to{.address = from.address};
  if (name == "call") to.flow = Flow::kCall, to.overwritten = kLostInCalls;
  if (name.starts_with('j')) to.flow = name == "jmp" ? Flow::kJump : Flow::kBranch;
  if (name == "ret" || name == "ud2") to.flow = Flow::kReturn;
  for (const unsigned written : std::span(from.detail->regs_write, from.detail->regs_write_count)) {
    to.overwritten |= bit_of(x86_register(written));
  }
  if (operands.empty() || name == "nop") return to;
  const cs_x86_op& last = operands.back();
  const int first = operands[0].type == X86_OP_REG ? x86_register(operands[0].reg) : kNoRegister;
  const int source = last.type == X86_OP_REG ? x86_register(last.reg) : kNoRegister;
  const bool is_move = name == "mov" || name == "movabs" || name == "movsxd";
  if (to.flow == Flow::kNext && name != "cmp" && name != "test" && name != "push") to.overwritten |= bit_of(first);
  if (last.type == X86_OP_IMM) to.constant = static_cast<Word>(last.imm);
  to.stores_integer = source != kNoRegister;
  to.chooses = name.starts_with("cmov");
  to.scrambles = name == "imul" || name == "mul" || (name == "xor" && source != first);
  if (is_move || name == "lea") to.result = first;
  if (const auto memory = std::ranges::find(operands, X86_OP_MEM, &cs_x86_op::type); memory != operands.end()) {
    if (memory->mem.segment != X86_REG_INVALID) return to;  // a thread-local variable
    to.effect = name == "lea"                ? Effect::kCompute
                : memory == operands.begin() ? effect_on_first_operand(name)
                                             : Effect::kLoad;
    to.base = x86_register(memory->mem.base);
    to.index = x86_register(memory->mem.index);
    to.offset = static_cast<Word>(memory->mem.disp) + (memory->mem.base == X86_REG_RIP ? from.address + from.size : 0);
    if (memory->mem.base == X86_REG_RIP) to.relative = to.offset;
    to.size = memory->size;
    if (name == "add") to.result = first;  // It may add a pointer to an index.
  } else if (is_move || name == "add" || to.flow != Flow::kNext) {
    to.effect = Effect::kCompute;
    to.offset = std::exchange(to.constant, 0);
    if (to.flow != Flow::kNext) to.relative = to.offset;
    to.base = name == "add" ? first : source;
    if (name == "add") to.result = first, to.index = source;
  }
  return to;
}

// Capstone does not know all instructions of AVX-512. Any of the next bytes may then say that an address relative to the
// instruction follows.
Instruction guess_x86(std::string_view code, Word address) {
  Instruction guess{.address = address, .is_guess = true};
  constexpr std::size_t kOperand = 5;  // after the four bytes of the prefix, and the operation
  if (code.size() >= kOperand + 5 && code[0] == 0x62 && (code[kOperand] & 0xC7) == 5) {
    guess.effect = Effect::kCompute;
    guess.offset = address + kOperand + 5 + number_in<std::int32_t>(code, kOperand + 1);
  }
  return guess;
}

// ---- ARM64 --------------------------------------------------------------------------------------

int arm_register(unsigned name) {
  if (name >= ARM64_REG_X0 && name <= ARM64_REG_X28) return static_cast<int>(name - ARM64_REG_X0);
  if (name >= ARM64_REG_W0 && name <= ARM64_REG_W30) return static_cast<int>(name - ARM64_REG_W0);
  if (name == ARM64_REG_X29 || name == ARM64_REG_X30) return name == ARM64_REG_X29 ? 29 : 30;
  return kNoRegister;
}

// The first letter of a register's name tells its size, unless the instruction moves a byte or a half word.
Word size_of_arm_access(std::string_view name, char first_register) {
  if (name.ends_with('b') || first_register == 'b') return 1;
  if (name.ends_with('h') || first_register == 'h') return 2;
  if (name.ends_with("sw") || first_register == 'w' || first_register == 's') return 4;
  return first_register == 'x' || first_register == 'd' ? 8 : 16;
}

Instruction describe_arm(const cs_insn& from) {
  constexpr std::uint64_t kLostInCalls = 0x4007FFFF;
  const std::string_view name = from.mnemonic;
  const std::span operands(from.detail->arm64.operands, from.detail->arm64.op_count);
  const auto register_at = [&](std::size_t i) {
    return i < operands.size() && operands[i].type == ARM64_OP_REG ? arm_register(operands[i].reg) : kNoRegister;
  };
  Instruction to{.address = from.address};
  if (name == "bl" || name == "blr") to.flow = Flow::kCall, to.overwritten = kLostInCalls;
  if (name == "b" || name == "br") to.flow = Flow::kJump;
  if (begins_with_any(name, {"b.", "cbz", "cbnz", "tbz", "tbnz"})) to.flow = Flow::kBranch;
  if (name == "ret" || name == "brk") to.flow = Flow::kReturn;
  if (operands.empty() || to.flow == Flow::kReturn) return to;
  const cs_arm64_op& last = operands.back();
  const Word number = last.type == ARM64_OP_IMM ? static_cast<Word>(last.imm) << last.shift.value : 0;
  const bool is_pair = begins_with_any(name, {"ldp", "stp", "ldnp", "stnp"});
  if (to.flow != Flow::kNext) {
    to.effect = Effect::kCompute;
    to.base = register_at(operands.size() - 1);
    to.offset = number;
    return to;
  }
  if (!begins_with_any(name, {"st", "cmp", "cmn", "ccm", "tst"}))
    to.overwritten = bit_of(register_at(0)) | (is_pair ? bit_of(register_at(1)) : 0);
  to.stores_integer = register_at(0) != kNoRegister;
  to.chooses = name.starts_with("cs");
  to.scrambles = name == "eor" || name == "mul" || name == "madd" || name == "umulh";
  if (const auto memory = std::ranges::find(operands, ARM64_OP_MEM, &cs_arm64_op::type); memory != operands.end()) {
    to.effect = name.starts_with("st") ? Effect::kStore : Effect::kLoad;
    to.base = arm_register(memory->mem.base);
    to.index = arm_register(memory->mem.index);
    to.offset = static_cast<Word>(memory->mem.disp);
    to.size = size_of_arm_access(name, from.op_str[0]) * (is_pair ? 2 : 1);
    if (to.effect == Effect::kLoad) to.result = register_at(0);
    if (from.detail->arm64.writeback) to.step = to.offset + number;
  } else if (name == "adrp" || name == "adr" || name == "mov" || name == "add" || (name == "sub" && number != 0)) {
    to.effect = name == "adrp" ? Effect::kPage : Effect::kCompute;
    to.result = register_at(0);
    to.base = register_at(1);
    to.index = register_at(2);
    to.offset = name == "sub" ? -number : number;
  }
  return to;
}

}  // namespace

const std::string& decoder_problem() { return capstone().problem; }

std::vector<Instruction> decode(std::string_view code, Word address, Architecture architecture) {
  const bool is_arm = architecture == Architecture::kArm;
  Capstone& library = capstone();
  auto& [handle, decoded] = library.decoders.at(static_cast<std::size_t>(architecture));
  if (decoded == nullptr) {
    library.open(is_arm ? CS_ARCH_ARM64 : CS_ARCH_X86, is_arm ? CS_MODE_ARM : CS_MODE_64, &handle);
    library.option(handle, CS_OPT_DETAIL, CS_OPT_ON);
    decoded = library.allocate(handle);
  }
  // Up to version 16, clang's UndefinedBehaviorSanitizer begins a function with a jump over six bytes of data.
  if (constexpr std::size_t kPrefix = 8; !is_arm && code.size() > kPrefix && code.starts_with("\xEB\x06v2")) {
    code.remove_prefix(kPrefix);
    address += kPrefix;
  }
  std::vector<Instruction> instructions;
  while (!code.empty()) {
    const auto* bytes = reinterpret_cast<const std::uint8_t*>(code.data());
    std::size_t left = code.size();
    std::uint64_t next = address;
    std::size_t length = is_arm ? 4 : 1;
    if (library.next(handle, &bytes, &left, &next, decoded)) {
      instructions.push_back(is_arm ? describe_arm(*decoded) : describe_x86(*decoded));
      length = decoded->size;
    } else if (!is_arm) {
      instructions.push_back(guess_x86(code, address));
    }
    address += length;
    code.remove_prefix(std::min(length, code.size()));
  }
  return instructions;
}

}  // namespace penstock::proto_globals
