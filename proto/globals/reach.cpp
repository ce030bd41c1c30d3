#include "proto/globals/reach.hpp"

#include <dlfcn.h>

#include <unordered_map>
#include <unordered_set>
#include <utility>

#include "penstock/detail/codec/class_registry.hpp"
#include "penstock/detail/mutex.hpp"
#include "penstock/detail/tasks/function_codec.hpp"
#include "penstock/detail/tasks/stage.hpp"
#include "proto/globals/baseline.hpp"
#include "proto/globals/function_facts.hpp"
#include "proto/globals/known_calls.hpp"

namespace penstock::proto_globals {
namespace {

struct Callee {
  Word address = 0;
  std::string_view name = {};
};

// Decodes each function once. Its users hold the mutex.
class Code {
 public:
  const FunctionFacts& facts(Module& module, const Symbol& function) {
    const auto [found, is_new] = facts_[&module].try_emplace(function.address);
    FunctionFacts& facts = found->second;
    if (!is_new) return facts;
    facts = facts_of(decode({static_cast<const char*>(pointer_to(function.address)), function.size}, function.address),
                     module.whole, module.relocated);
    for (const Fact& fact : facts) {
      if (fact.kind == Fact::Kind::kCall && KnownCall(callee(module, fact.target).name).is({"__cxa_atexit"}))
        note_destructor(module, fact.arguments[0], fact.arguments[1].address);
    }
    return facts;
  }

  Callee callee(Module& module, const Known& target) {
    constexpr Word kStubBytes = 16;
    if (const std::string_view name = module.import_at(target.loaded_from); !name.empty()) {
      const Word bound = number_at(target.loaded_from);
      return {module.is_stub(bound) ? address_of(dlsym(RTLD_DEFAULT, name.data())) : bound, name};
    }
    if (module.is_stub(target.address)) {
      for (const Fact& fact : facts(module, {target.address, kStubBytes})) {
        if (fact.kind == Fact::Kind::kCall && fact.target.loaded_from != 0) return callee(module, fact.target);
      }
      return {};
    }
    const Symbol* const symbol = module.symbol_at(target.address);
    return {target.address, symbol != nullptr ? symbol->name : ""};
  }

  // The initialiser of a variable registers its destructor. That of a function's variable is in that function.
  std::optional<std::string> destructor_at(Module& module, Word address) {
    if (searched_.insert(&module).second) {
      for (const Word initialiser : module.initialisers()) search_initialiser(module, initialiser, true);
    }
    const auto found = destructors_.find(address);
    return found != destructors_.end() ? std::optional(detail::demangle(found->second.c_str())) : std::nullopt;
  }

  detail::Mutex mutex;
  std::map<std::pair<Word, Word>, Variable> pieces;  // of stripped modules, by address and size

 private:
  void search_initialiser(Module& module, Word address, bool is_first) {
    const Symbol* const function = module.symbol_at(address);
    if (function == nullptr || Module::is_marked(address)) return;
    // Without optimisation, the listed function only calls the real ones.
    const bool may_be_one =
        function->name.empty() || KnownCall(function->name).has({"__static_init", "_global_var_init"});
    if (!is_first && !may_be_one) return;
    for (const Fact& fact : facts(module, *function)) {
      if (is_first && fact.kind == Fact::Kind::kCall) search_initialiser(module, fact.target.address, false);
    }
  }

  void note_destructor(Module& module, const Known& destructor, Word object) {
    const Callee function = callee(module, destructor);
    if (object != 0) return void(destructors_.emplace(object, function.name));
    // The destructor of an array has no argument.
    const Symbol* const code = module.code.contains(function.address) ? module.symbol_at(function.address) : nullptr;
    if (code == nullptr || !KnownCall(code->name).has({"__tcf", "__cxx_global_array_dtor"})) return;
    for (const Fact& fact : facts(module, *code)) {
      // Its loop may begin at the end of the array.
      for (const Word address : {fact.target.address, fact.target.address - 1}) {
        const Variable* const array = module.variable_at(address);
        if (array != nullptr && array->size >= 3 * kWord) destructors_.emplace(array->address, "");
      }
    }
  }

  std::map<const Module*, std::unordered_map<Word, FunctionFacts>> facts_;
  std::map<Word, std::string> destructors_;
  std::set<const Module*> searched_;
};

Code& code() {
  static auto& all = *new Code;
  return all;
}

// The search for one Reach.
class Search {
 public:
  Reach run(const std::vector<Word>& roots) && {
    for (const Word root : roots) {
      const Module* const module = module_at(root);
      if (module != nullptr && module->data.contains(root) && module->variable_at(root) == nullptr) {
        add_task(root);
      } else {
        add(root);
      }
    }
    while (!open_.empty()) {
      const Word address = open_.back();
      open_.pop_back();
      if (Module* const module = module_at(address)) visit(*module, address);
    }
    add_pieces();
    for (auto& [variable, use] : reach_.variables) use.may_have_mutex = locks_mutex_ && !use.is_indexed;
    return std::move(reach_);
  }

 private:
  void add(Word address) {
    if (may_be_address(address) && seen_.insert(address).second) open_.push_back(address);
  }
  // The first members of the entry only describe the task.
  void add_task(Word entry) {
    add_words({entry + offsetof(detail::TaskEntry, bind), entry + sizeof(detail::TaskEntry)});
  }
  void add_words(Range memory) {
    constexpr Word kMostSearched = Word{1} << 20;
    const std::string bytes =
        try_to_read(memory.begin, std::min(memory.end - memory.begin, kMostSearched)).value_or("");
    for (Word at = -memory.begin % kWord; at < bytes.size(); at += kWord) {
      if (module_at(number_in(bytes, at)) != nullptr) add(number_in(bytes, at));
    }
  }
  // A table without a symbol ends at its first word that is no address.
  void add_table(const Module& module, Word address) {
    constexpr Word kLongest = 4096;
    const std::string bytes = try_to_read(address, std::min(kLongest, module.whole.end - address)).value_or("");
    for (Word at = 0; may_be_address(number_in(bytes, at)); at += kWord) add(number_in(bytes, at));
  }

  void visit(Module& module, Word address) {
    const Symbol* const symbol = module.symbol_at(address);
    if (module.is_stub(address)) {
      call(code().callee(module, {address}));
    } else if (module.data.contains(address)) {
      use(module, {Fact::Kind::kTake, {address}});
    } else if (symbol == nullptr) {
      if (module.relocated.contains(address) || module.is_fixed()) add_table(module, address);
    } else if (visited_.insert(symbol->address).second) {
      if (symbol->is_code) return visit_function(module, *symbol);
      if (module.relocated.contains(address) || module.is_fixed()) add_words(symbol->range());
    }
  }

  void call(const Callee& callee) {
    const KnownCall known(callee.name);
    locks_mutex_ |= known.size_of_lock() > 0;
    reach_.has_entropy |= known.gives_entropy();
    reach_.may_use_paths |= known.uses_paths();
    reach_.takes_functions |= callee.address == reinterpret_cast<Word>(&detail::decode_function_pointer);
    if (callee.address == reinterpret_cast<Word>(&detail::decode_class)) {
      for (const detail::ClassEntry* const entry : detail::registered_classes())
        add_words({address_of(entry), address_of(entry + 1)});
    }
    if (module_at(callee.address) != nullptr) return add(callee.address);
    static const std::optional<detail::ModuleView> mathematics =
        detail::view_module_of(address_of(dlsym(RTLD_DEFAULT, "expm1")));
    if ((!reach_.is_pure && reach_.may_use_paths) || callee.name.empty() || known.manages_memory()) return;
    const std::optional<detail::ModuleView> library = detail::view_module_of(callee.address);
    if (library && mathematics && library->base == mathematics->base) return;
    reach_.is_pure &= known.is_pure();
    // The search does not enter an installed package, so any of its functions may open a file. Only the name of a C++
    // function tells whose it is. For example, the procedures of Fortran's modules begin with two underscores.
    const bool is_of_known_library = callee.name.starts_with("_Z") && is_foreign(callee.name);
    reach_.may_use_paths |= !is_of_known_library && !(library && is_language_runtime(library->path));
  }

  // Only templates of other libraries can contain code of the user.
  static bool is_opaque(const Symbol& function) {
    if (function.name.empty()) return Module::is_marked(function.address);
    const bool may_be_template = function.name.starts_with("_Z") && function.name.find('I') != std::string_view::npos;
    const bool is_outlined = function.name.find("omp_outlined") != std::string_view::npos;
    return KnownCall(function.name).manages_memory() ||
           (is_foreign(function.name) && !is_outlined && (!may_be_template || Module::is_marked(function.address)));
  }

  void visit_function(Module& module, const Symbol& function) {
    if (is_opaque(function)) {
      // The inline functions of the standard library reach the system only through other ones.
      const bool is_inline = function.name.starts_with("_Z") && !KnownCall(function.name).has({"8penstock", "6spdlog"});
      reach_.is_pure &= (is_inline && !KnownCall(function.name).has({"stream", "filesystem", "locale"})) ||
                        KnownCall(function.name).is_pure();
      return;
    }
    const FunctionFacts& facts = code().facts(module, function);

    is_constructing_ = false;
    for (const Fact& fact : facts) {
      if (fact.kind == Fact::Kind::kCall) {
        const Callee callee = code().callee(module, fact.target);
        call(callee);
        note_arguments(KnownCall(callee.name), fact.arguments);
      } else if (Module* const owner = module_at(fact.target.address);
                 owner && owner->data.contains(fact.target.address)) {
        Use* const used = use(*owner, fact);
        if (used == nullptr || fact.kind != Fact::Kind::kStore || is_constructing_) continue;
        (fact.scrambles ? used->is_scrambled : used->is_seeded) = true;
      } else {
        add(fact.target.address);
      }
    }
  }

  void note_arguments(const KnownCall& known, const std::array<Known, 2>& arguments) {
    if (known.checks_access()) return;
    const Word first = arguments[0].address;
    if (known.is({"__cxa_guard_acquire"})) guards_.insert(first), is_constructing_ = true;
    if (known.is({"__cxa_guard_release"})) is_constructing_ = false;
    if (Use* const used = use_at(arguments[0].loaded_from)) used->is_handle |= known.takes_handle();
    for (const Known& argument : arguments) {
      Use* const used = use_at(argument.address);
      if (used == nullptr) continue;
      const bool is_first = &argument == arguments.data();
      used->is_passed = true;
      used->is_scrambled |= known.draws();
      used->is_seeded |= is_first && known.seeds() && !is_constructing_;
      used->is_once_flag |= is_first && known.takes_once_flag();
      const Word lock = is_first ? known.size_of_lock() : known.size_of_guarded_lock();
      const Variable& variable = *module_at(argument.address)->variable_at(argument.address);
      if (lock > 0 && argument.is_exact) used->locks.emplace(argument.address - variable.address, lock);
    }
  }

  Use* use_at(Word address) {
    const Module* const module = module_at(address);
    const auto found = reach_.variables.find(module != nullptr ? module->variable_at(address) : nullptr);
    return found != reach_.variables.end() ? &found->second : nullptr;
  }

  // Returns null if the address is not in a variable of the user.
  Use* use(Module& module, const Fact& fact) {
    const Word address = fact.target.address;
    if (module.is_stripped()) return use_piece(module, fact);
    const Variable* const variable = module.variable_at(address);
    // A compiler may subtract a constant part of an index from the address of an array.
    if (const Variable* const next = module.variable_after(address);
        next != nullptr && next->address - address <= kWord) {
      const bool is_inside = fact.kind == Fact::Kind::kTake && (variable == nullptr || variable->address != address);
      if (next->size > 2 * kWord && (!fact.target.is_exact || is_inside)) use_of(*next).is_taken = true;
    }
    // One instruction can load two neighbours.
    for (const Variable* next = module.variable_after(address); next != nullptr && next->address < address + fact.size;
         next = module.variable_after(next->address))
      note(use_of(*next), fact, 0);
    if (variable != nullptr) return note(use_of(*variable), fact, address - variable->address);
    const Symbol* const symbol = module.symbol_at(address);
    if (symbol != nullptr && symbol->name.starts_with("_ZN8penstock6detail10Registered") &&
        symbol->name.ends_with("5entryE"))
      add_task(symbol->address);
    return nullptr;
  }

  // A variable can point to functions and to other variables.
  Use& use_of(const Variable& variable) {
    const auto [found, is_new] = reach_.variables.try_emplace(&variable);
    if (!is_new) return found->second;
    add_words(variable.range());
    if (const Baseline* const baseline = variable.baseline) {
      for (const Digest& block : baseline->blocks) add_words(block.memory);
    }
    return found->second;
  }

  static Use* note(Use& use, const Fact& fact, Word offset) {
    use.is_taken |= fact.kind == Fact::Kind::kTake;
    use.is_loaded |= fact.kind == Fact::Kind::kLoad;
    use.is_stored |= fact.kind == Fact::Kind::kStore;
    use.is_counted |= fact.kind == Fact::Kind::kCount;
    use.is_indexed |= !fact.target.is_exact;
    if (fact.kind == Fact::Kind::kDereference) use.pointers.insert(offset);
    return &use;
  }

  // ---- stripped modules

  Use* use_piece(Module& module, const Fact& fact) {
    const Word address = fact.target.address;
    if (module.is_foreign_data(address) || !module.import_at(address).empty()) return nullptr;
    auto& [use, size] = pieces_[address];
    // The other functions may read these members through a pointer.
    const bool is_member = is_constructing_ && fact.kind == Fact::Kind::kStore;
    use.is_loaded |= is_member;
    if (fact.kind == Fact::Kind::kLoad || is_member) size = std::max(size, fact.size);
    if (address + kWord <= module.data.end && module.code.contains(number_at(address))) add_table(module, address);
    if (is_constructing_) constructed_.insert(address);
    return note(use, fact, 0);
  }

  // A string never has a null pointer, and its second word is its length.
  static bool is_vector(Word object) { return number_at(object + kWord) >= number_at(object); }

  void add_pieces() {
    constexpr Word kUsualStatic = 64;
    Word covered = 0;
    for (auto& [address, piece] : pieces_) {
      auto& [use, loaded_size] = piece;
      Module& module = *module_at(address);
      if (guards_.contains(address) || (address + std::max<Word>(loaded_size, 1) <= covered)) continue;
      Word size = loaded_size != 0 ? loaded_size : kWord;
      const bool is_object = code().destructor_at(module, address).has_value();
      if (is_object) size = is_vector(address) ? sizeof(std::vector<char>) : sizeof(std::string);
      if (use.is_indexed && !is_object) size = 4 * kWord;
      size = std::min(size, module.data.end - address);
      use.has_unknown_size = is_object || use.is_indexed || loaded_size == 0;
      use.is_in_static = constructed_.lower_bound(address - kUsualStatic + 1) != constructed_.upper_bound(address);
      if (is_object) covered = address + size;
      const auto [found, is_new] = code().pieces.try_emplace({address, size}, Symbol{address, size}, module);
      reach_.variables.emplace(&found->second, use);
      if (is_new) found->second.baseline = Baseline::of_piece(found->second);
    }
  }

  Reach reach_;
  std::vector<Word> open_;
  std::unordered_set<Word> seen_;
  std::unordered_set<Word> visited_;  // symbols
  bool is_constructing_ = false;      // the present fact belongs to the construction of a function's static variable
  bool locks_mutex_ = false;
  std::set<Word> guards_;
  std::set<Word> constructed_;
  std::map<Word, std::pair<Use, Word>> pieces_;  // with the size of the largest load
};

}  // namespace

Reach reach_of(const std::vector<Word>& roots) {
  const detail::MutexLock lock(code().mutex);
  return Search().run(roots);
}

detail::Mutex& code_mutex() { return code().mutex; }

std::optional<std::string> destructor_of(const Variable& variable) {
  const detail::MutexLock lock(code().mutex);
  Module* const module = module_at(variable.address);
  return module != nullptr ? code().destructor_at(*module, variable.address) : std::nullopt;
}

}  // namespace penstock::proto_globals
