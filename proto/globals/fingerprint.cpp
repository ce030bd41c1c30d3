// Walks from the stages of a task through all code and data that they name. Each piece gets the number of its first visit,
// which stands for its address in the description.
#include "proto/globals/fingerprint.hpp"

#include <dlfcn.h>

#include <algorithm>
#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "penstock/detail/codec/class_registry.hpp"
#include "penstock/detail/tasks/libraries.hpp"
#include "proto/globals/code_references.hpp"
#include "proto/globals/instructions.hpp"
#include "proto/globals/known_calls.hpp"
#include "proto/globals/portable_code.hpp"
#include "proto/globals/reach.hpp"

namespace penstock::proto_globals {
namespace {

// Larger variables that do not travel would take too long to read.
constexpr Word kLargestDescribed = Word{256} << 20;
// No table without a name is longer than this.
constexpr Word kLongestUnnamed = Word{16} << 20;
// A compiler may name an array by an address that is so far before it.
constexpr Word kNearArray = 64;

bool is_task_entry(std::string_view name) {
  return name.starts_with("_ZN8penstock6detail10Registered") && name.ends_with("5entryE");
}

// Penstock's own code and the allocator do not change a result. Its templates may contain code of the user.
bool is_known_by_name(const Symbol& function) {
  const bool is_of_penstock = function.name.starts_with("_ZN8penstock") || function.name.starts_with("_ZNK8penstock");
  return Module::is_marked(function.address) || KnownCall(function.name).manages_memory() ||
         (is_of_penstock && function.name.find('I') == std::string_view::npos);
}

// Returns the text at the beginning of the bytes with its zero, or nothing if they do not look like one.
std::string_view leading_text(std::string_view bytes) {
  const auto is_text = [](unsigned char c) { return c >= ' ' || c == '\n' || c == '\t' || c == '\r'; };
  const auto* const end = std::ranges::find_if_not(bytes, is_text);
  return end != bytes.end() && *end == '\0' ? std::string_view(bytes.begin(), end + 1) : "";
}

// Returns the readable part of a range of constants, which may end at a gap between two segments.
std::string constants_in(Word begin, Word end) {
  constexpr Word kPage = 4096;
  std::string bytes;
  for (Word at = begin; at < end; at = begin + bytes.size()) {
    const std::optional<std::string> page = try_to_read(at, std::min(end - at, kPage - at % kPage));
    if (!page) break;
    bytes += *page;
  }
  return bytes;
}

// The caller holds code_mutex().
class CodeWalk {
 public:
  CodeWalk(const Snapshot& snapshot, Describe out) : out_(out) {
    for (const SentValue& value : snapshot.values) sent_.emplace(value.variable, &value);
  }

  bool run(std::span<const detail::Stage* const> stages) && {
    for (const detail::Stage* const stage : stages) {
      const Word entry = entry_of(*stage);
      if (entry == 0) return false;
      add_task(entry);
      for (const CodeInConstants& code : code_in(stage->constants)) refer({code.address});
    }
    for (; !open_.empty() && is_complete_; open_.pop_front()) visit(open_.front());
    return is_complete_;
  }

 private:
  // A function, a variable or some constants.
  struct Piece {
    Module* module;
    Word address;
    Word loaded_bytes;  // as in Reference
  };

  void add_number(Word number) { out_({reinterpret_cast<const char*>(&number), sizeof number}); }
  void add_text(std::string_view text) {
    add_number(text.size());
    out_(text);
  }
  void add_piece(Module& module, Word address, Word loaded_bytes = 0) {
    const auto [found, is_new] = numbers_.try_emplace({address, loaded_bytes}, numbers_.size());
    add_number(found->second);
    if (is_new) open_.push_back({&module, address, loaded_bytes});
  }

  // The first members of the entry only describe the task.
  void add_task(Word entry) {
    add_memory({entry + offsetof(detail::TaskEntry, bind), entry + sizeof(detail::TaskEntry)});
  }

  void refer(const Reference& reference) {
    Module* const module = module_at(reference.address);
    if (module == nullptr || module->is_stripped() || module->is_fixed()) {
      is_complete_ = false;
      return;
    }
    if (modules_.insert(module).second) add_thread_locals(*module);
    const Word address = reference.address;
    if (module->is_stub(address)) return add_stub(address);
    const Symbol* const symbol = module->symbol_at(address);
    if (symbol == nullptr) return add_piece(*module, address, reference.loaded_bytes);
    add_number(address - symbol->address);
    if (reference.only_stores && !sent_.contains(module->variable_at(address))) return add_text(symbol->name);
    add_piece(*module, symbol->address);
    if (!symbol->is_code && reference.loaded_bytes == 0 && address != symbol->address) add_near_array(*module, address);
  }

  // A loop may begin at an address before its array, which then seems to belong to another constant.
  void add_near_array(Module& module, Word address) {
    for (Word at = address + 1; at <= address + kNearArray && !module.data.contains(at); ++at) {
      const Symbol* const next = module.symbol_at(at);
      const bool is_of_compiler = next != nullptr && next->name.starts_with("_ZT");
      if (next != nullptr && next->address == at && !is_of_compiler && !next->is_code &&
          !module.symbol_at(address)->name.starts_with("_ZT"))
        return add_piece(module, at);
    }
  }

  void add_thread_locals(const Module& module) {
    const Range first = module.first_thread_data;
    for (const Symbol& variable : module.thread_locals()) {
      if (variable.range().end > first.end - first.begin) continue;
      add_text(label_of(variable.name));
      add_memory({first.begin + variable.address, first.begin + variable.range().end});
    }
  }

  // A stub jumps through a slot that the dynamic linker fills.
  void add_stub(Word address) {
    constexpr Word kStubBytes = 16;
    for (const Instruction& each : decode(bytes_at(address, kStubBytes), address)) {
      if (each.flow == Instruction::Flow::kJump && each.effect == Instruction::Effect::kLoad)
        return add_memory({each.relative, each.relative + kWord});
    }
    is_complete_ = false;
  }

  void add_import(const Module& module, std::string_view name, Word bound) {
    add_text(name);
    // The name of each import is followed by a zero in the file.
    const Word target = module.is_stub(bound) ? address_of(dlsym(RTLD_DEFAULT, name.data())) : bound;
    if (KnownCall(name).is({"dlopen", "dlsym"})) is_complete_ = false;
    if (module_at(target) != nullptr) return refer({target});
    // An installed package such as BLAS is not read, so the versions of all such libraries count instead.
    const std::optional<detail::ModuleView> library = detail::view_module_of(target);
    if (!library) return;
    // The runtime keeps the meaning of its functions, and its version often differs between the machines of a cluster.
    if (!is_language_runtime(library->path)) add_text(library->build_id);
    if (has_packages_) return;
    if (!own_libraries_) own_libraries_ = detail::own_libraries();
    has_packages_ = std::ranges::count(*own_libraries_, library->path, &detail::Library::path) > 0 ||
                    std::ranges::count(*own_libraries_, library->build_id, &detail::Library::build_id) > 0;
    for (const detail::Library& each : *own_libraries_) {
      if (has_packages_ && module_with(each.build_id) == nullptr) add_text(each.build_id);
    }
  }

  // Describes memory that may contain addresses.
  void add_memory(Range memory) {
    Module* const module = module_at(memory.begin);
    if (memory.end - memory.begin > kLargestDescribed) {
      is_complete_ = false;
      return;
    }
    const std::string bytes = bytes_at(memory.begin, memory.end - memory.begin);
    Word done = 0;
    for (Word at = -memory.begin % kWord; at + kWord <= bytes.size(); at += kWord) {
      const Word word = number_in(bytes, at);
      if (!may_be_address(word)) continue;
      const std::string_view import = module != nullptr ? module->import_at(memory.begin + at) : "";
      if (import.empty() && module_at(word) == nullptr) {
        // The heap may have anything, such as a table of functions that constructors have filled.
        is_complete_ = is_complete_ && !is_mapped(word);
        continue;
      }
      add_text(std::string_view(bytes).substr(done, at - done));
      done = at + kWord;
      if (module == nullptr || import.empty()) {
        refer({word});
      } else {
        add_import(*module, import, word);
      }
    }
    add_text(std::string_view(bytes).substr(done));
  }

  bool is_mapped(Word word) {
    if (!mappings_) mappings_ = read_mappings();
    const auto found = mappings_->upper_bound(word);
    return found != mappings_->end() && found->second.contains(word);
  }

  void visit(const Piece& piece) {
    Module& module = *piece.module;
    const Symbol* const symbol = module.symbol_at(piece.address);
    if (symbol == nullptr) return visit_unnamed(piece);
    if (symbol->is_code) return visit_function(*symbol);
    if (is_task_entry(symbol->name)) return add_task(symbol->address);
    if (module.data.contains(symbol->address)) return visit_variable(module, *symbol);
    // The dynamic linker copies some constants of libraries into the program.
    if (module.is_foreign_data(symbol->address)) return add_text(symbol->name);
    if (module.relocated.contains(symbol->address)) return add_memory(symbol->range());
    add_text(bytes_at(symbol->address, symbol->size));
  }

  void visit_function(const Symbol& function) {
    if (function.address == reinterpret_cast<Word>(&detail::decode_class)) {
      for (const detail::ClassEntry* const entry : detail::registered_classes())
        add_memory({address_of(entry) + offsetof(detail::ClassEntry, encode), address_of(entry + 1)});
    }
    if (is_known_by_name(function)) return add_text(function.name);
    const PortableFunction* const portable = portable_function(function);
    if (portable == nullptr) {
      is_complete_ = false;
      return;
    }
    add_text(portable->bytes);
    for (const Reference& reference : portable->references) refer(reference);
  }

  void visit_variable(const Module& module, const Symbol& symbol) {
    const Variable* const variable = module.variable_at(symbol.address);
    if (symbol.name.starts_with("DW.ref."))
      return add_memory(symbol.range());  // It points to the type of an exception.
    add_text(label_of(symbol.name));
    // The variables of Penstock and of libraries describe the process, and not the task.
    if (variable == nullptr && (symbol.name.starts_with("_Z") || module.is_foreign_data(symbol.address))) return;
    const auto sent = sent_.find(variable);
    if (sent == sent_.end() || !sent->second->hash) return add_memory(symbol.range());
    const std::vector<std::uint64_t>& kept = sent->second->kept;
    for (std::size_t i = 0; i + 1 < kept.size(); i += 2)
      add_memory({symbol.address + kept[i], symbol.address + kept[i + 1]});
  }

  void visit_unnamed(const Piece& piece) {
    Module& module = *piece.module;
    const Word address = piece.address;
    if (module.code.contains(address) && module.whole.begin != module.code.begin) {
      is_complete_ = false;
      return;
    }
    Word end = address + piece.loaded_bytes;
    if (piece.loaded_bytes == 0) {
      const Word most = std::min(next_taken_address(module, address), address + kLongestUnnamed);
      end = address + 1;
      while (end < most && module.symbol_at(end) == nullptr) ++end;
    }
    for (const Range segment : {module.relocated, module.data}) {
      if (segment.contains(address)) return add_memory({address, std::min(end, segment.end)});
    }
    if (piece.loaded_bytes != 0) return add_text(constants_in(address, end));
    visit_constants(module, address, end);
  }

  // These constants are a text, a table of distances, or an array. Their size is unknown.
  void visit_constants(Module& module, Word address, Word end) {
    constexpr Word kLongestSharedText = 4096;
    const std::string bytes = constants_in(address, end + kLongestSharedText);
    const auto target_at = [&](Word at) { return address + static_cast<Word>(number_in<std::int32_t>(bytes, at)); };
    const auto is_case = [&](Word at) { return address + at + 4 <= end && module.code.contains(target_at(at)); };
    if (address % 4 == 0 && is_case(0) && number_in<std::int32_t>(bytes, 0) < -static_cast<std::int32_t>(kNearArray) &&
        module.whole.begin != module.code.begin && function_with_case(module, target_at(0)) != nullptr) {
      for (Word at = 0; is_case(at); at += 4) {
        const Symbol* const function = function_with_case(module, target_at(at));
        if (function == nullptr) break;
        add_piece(module, function->address);
        add_number(target_at(at) - function->address);
      }
      return;
    }
    // The linker lets a text share the end of a longer one, so a further address may be within it.
    const std::string_view text = leading_text(bytes);
    std::string_view all = std::string_view(bytes).substr(0, std::max(end - address, text.size()));
    all.remove_suffix(all.size() - (all.find_last_not_of('\0') + 1));
    add_text(all);
    if (text.size() > 2 || (!text.empty() && all.size() < text.size())) return;
    for (const Word beside : {address - 1, end}) {
      const Symbol* const array = module.symbol_at(beside);
      if (array != nullptr && end - address <= kNearArray) add_piece(module, array->address);
    }
    // clang replaces a table of pointers to texts with their distances.
    for (Word at = 0; at + 4 <= all.size() && module.whole.contains(target_at(at)); at += 4) {
      if (!Range{address, end}.contains(target_at(at)))
        add_text(leading_text(constants_in(target_at(at), target_at(at) + kLongestSharedText)));
    }
  }

  // Returns the visited function that has this case of a switch. A case that cannot occur may be at its end.
  const Symbol* function_with_case(Module& module, Word target) const {
    for (const Word inside : {target, target - 1}) {
      const Symbol* const function = module.symbol_at(inside);
      if (function == nullptr) continue;
      const bool is_cold = function->name.find(".cold") != std::string_view::npos;
      if (numbers_.contains({function->address, 0}) || is_cold) return function;
    }
    return nullptr;
  }

  const Describe out_;
  std::map<const Variable*, const SentValue*> sent_;
  std::map<std::pair<Word, Word>, Word> numbers_;  // by the address and the loaded bytes of a piece
  std::deque<Piece> open_;
  std::set<const Module*> modules_;
  std::optional<std::map<Word, Range>> mappings_;
  std::optional<std::vector<detail::Library>> own_libraries_;
  bool has_packages_ = false;
  bool is_complete_ = true;
};

}  // namespace

void describe_values(const Snapshot& snapshot, Describe out) {
  std::vector<std::pair<std::string, std::uint64_t>> values;
  for (const SentValue& value : snapshot.values) {
    if (value.hash) values.emplace_back(value.variable->label(), *value.hash);
  }
  // Static variables of several source files may have the same name. Their order is then that of the files.
  std::ranges::stable_sort(values, {}, &std::pair<std::string, std::uint64_t>::first);
  for (const auto& [name, hash] : values) out(name + '=' + std::to_string(hash) + ';');
}

bool describe_code(std::span<const detail::Stage* const> stages, const Snapshot& snapshot, Describe out) {
  if (kOwnArchitecture != Architecture::kX86 || !decoder_problem().empty()) return false;
  const detail::MutexLock lock(code_mutex());
  return CodeWalk(snapshot, out).run(stages);
}

std::string constants_without_code(const detail::Stage& stage, bool only_own) {
  std::string constants = stage.constants;
  for (const CodeInConstants& code : code_in(stage.constants)) {
    // The stage's own function comes first, after the length of the build-id.
    const bool is_own = code.at == sizeof(std::uint64_t) && stage.signature.starts_with("[*]");
    if (is_own || !only_own) constants.replace(code.at, code.size, code.size, '\0');
  }
  return constants;
}

}  // namespace penstock::proto_globals
