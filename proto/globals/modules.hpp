// Lists the functions and variables of the program and of its own libraries, which are called *modules*.
#pragma once

#include <elf.h>

#include <atomic>
#include <deque>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "penstock/detail/tasks/module.hpp"
#include "proto/globals/memory.hpp"

namespace penstock::proto_globals {

struct Baseline;
class Module;

struct Symbol {
  Word address = 0;
  Word size = 0;
  std::string_view name = {};  // mangled, and followed by a zero; empty in a stripped module
  bool is_code = false;

  Range range() const { return {address, address + size}; }
};

// A global or static variable of the user.
struct Variable : Symbol {
  Variable(const Symbol& symbol, const Module& of) : Symbol(symbol), module(of) {}

  // A static variable of a function is constructed at its first use, which then sets the first byte of its guard.
  bool is_constructed() const { return guard == 0 || number_at<char>(guard) != 0; }
  // Returns a name for messages.
  std::string label() const;

  const Module& module;
  Word guard = 0;
  mutable std::atomic<const Baseline*> baseline{nullptr};  // null if it is not known
};

// Returns the readable form of a mangled name.
std::string label_of(std::string_view name);

// Returns whether a mangled name belongs to Penstock, to one of the libraries that it uses, or to the compiler.
bool is_foreign(std::string_view name);

// Returns whether this is the path of a runtime library of C or C++. The kernel's library, which has time(), counts too.
bool is_language_runtime(std::string_view path);

// A module exists until the process ends. Its variables do not change, so any thread may read them. The functions that
// are not const need the lock of their caller.
class Module {
 public:
  // `identity` is the same in each process with this module. The object is not usable if the file is another one.
  Module(detail::LoadedModule loaded, std::string identity, bool has_tasks);

  bool is_usable() const { return !sections_.empty(); }
  bool is_stripped() const { return is_stripped_; }
  // Whether its addresses are the same in all processes.
  bool is_fixed() const { return loaded.base == 0; }
  // Reads the variables. Call it once, with the beginning of the list of all modules.
  void list_variables(Module& all);

  // Returns null if no variable of the user contains the address.
  const Variable* variable_at(Word address) const;
  const Variable* variable_after(Word address) const;
  const Variable* variable_with_guard(Word guard) const;
  const std::deque<Variable>& variables() const { return variables_; }
  // The addresses of these symbols are offsets in the thread's block of the module.
  const std::vector<Symbol>& thread_locals() const { return thread_locals_; }
  // Returns the address of that block for the calling thread, or 0.
  Word block_of_thread() const;
  // Whether a part of the data belongs to Penstock, or is the copy of a variable of the system's libraries.
  bool is_foreign_data(Word address) const;

  // Returns the function or constant that contains the address, or null.
  const Symbol* symbol_at(Word address);
  // Returns the name of the symbol whose address the dynamic linker stores here, or an empty text.
  std::string_view import_at(Word slot);
  // Whether the address is in a stub that jumps to an imported function.
  bool is_stub(Word address) const;
  // Whether the function is in Penstock's compiled libraries. It also works without names: see library_marker.hpp.
  static bool is_marked(Word address);
  // Returns the functions that construct the variables before main().
  std::span<const Word> initialisers() const;

  const detail::LoadedModule loaded;
  const std::string id;
  const bool is_main;  // it is the program, or has tasks
  Range whole;
  Range code;
  Range data;               // writable
  Range zeroed;             // the part of `data` that no file backs
  Range relocated;          // constants with addresses
  Range first_thread_data;  // the initial values of thread_local variables, except those that are zero
  std::atomic<bool> is_loaded{true};
  std::string first_data;  // of a stripped module: the beginning of `data` at init()
  Module* next = nullptr;

 private:
  const Elf64_Shdr* section(std::string_view name) const;
  template <class Entry>
  std::span<const Entry> entries(const Elf64_Shdr* table) const;
  Symbol symbol_of(const Elf64_Sym& entry, const Elf64_Shdr& table) const;
  template <class Visit>
  void for_each_import(Visit visit) const;
  void list_symbols();

  std::string_view file_;
  std::span<const Elf64_Shdr> sections_;
  bool is_stripped_ = true;
  std::deque<Variable> variables_;  // ordered by address
  std::map<Word, const Variable*> by_guard_;
  std::vector<Symbol> thread_locals_;
  std::vector<Range> copies_;
  std::vector<Range> stubs_;
  std::vector<Symbol> symbols_;  // ordered by address
  std::map<Word, std::string_view> imports_;
};

// Notes which libraries were loaded or unloaded since the last call, and returns the new modules. Thread-safe.
std::vector<Module*> update_modules();
// These functions take no lock. The first one begins the list that Module::next continues.
Module* first_module();
Module* module_at(Word address);
Module* module_with(std::string_view id);

}  // namespace penstock::proto_globals
