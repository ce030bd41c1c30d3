#include "proto/globals/modules.hpp"

#include <dlfcn.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <memory>
#include <optional>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "penstock/detail/mutex.hpp"
#include "penstock/detail/tasks/libraries.hpp"
#include "penstock/detail/tasks/stage.hpp"
#include "proto/globals/known_calls.hpp"
#include "runtime/tasks/module_list.hpp"

// NOLINTBEGIN: the linker has chosen these names
extern "C" [[gnu::weak, gnu::visibility("hidden")]] const std::int32_t __start_penstock_ranges[];
extern "C" [[gnu::weak, gnu::visibility("hidden")]] const std::int32_t __stop_penstock_ranges[];
// NOLINTEND

namespace penstock::proto_globals {
namespace {

// The name decides among aliases, so that each build of a program chooses the same one.
bool is_listed_before(const Symbol& a, const Symbol& b) {
  return std::tie(a.address, a.name) < std::tie(b.address, b.name);
}

constinit std::atomic<Module*> newest_module{nullptr};

std::string_view map_file(const std::string& path) {
  const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return {};
  const auto size = static_cast<std::size_t>(lseek(file, 0, SEEK_END));
  const void* const bytes = mmap(nullptr, size, PROT_READ, MAP_PRIVATE, file, 0);
  close(file);
  return bytes != MAP_FAILED ? std::string_view(static_cast<const char*>(bytes), size) : std::string_view();
}

// An installed package, such as BLAS or MPI, keeps threads and handles in its variables. Each process needs its own.
bool is_installed_package(const std::filesystem::path& library) {
  const std::filesystem::path folder = library.parent_path();
  std::error_code missing;
  const bool has_packages = exists(folder / "pkgconfig", missing) || exists(folder / "cmake", missing);
  return (has_packages && folder.filename().string().starts_with("lib")) ||
         library.string().find("-packages/") != std::string::npos;
}

// clang's AddressSanitizer puts unused bytes after each variable, and counts them in the size of its symbol.
Symbol without_red_zone(Symbol variable) {
  static const auto first_poisoned =
      reinterpret_cast<Word (*)(Word, Word)>(dlsym(RTLD_DEFAULT, "__asan_region_is_poisoned"));
  const Word end = first_poisoned != nullptr ? first_poisoned(variable.address, variable.size) : 0;
  if (end > variable.address) variable.size = end - variable.address;
  return variable;
}

Module* find_in(Module* list, Word address) {
  while (list != nullptr && !(list->whole.contains(address) && list->is_loaded)) list = list->next;
  return list;
}

template <class Symbols>
auto* last_beginning_by(Symbols& symbols, Word address) {
  const auto after = std::ranges::upper_bound(symbols, address, {}, &Symbol::address);
  return after != symbols.begin() ? &after[-1] : nullptr;
}

}  // namespace

bool is_foreign(std::string_view name) {
  if (!name.starts_with("_Z")) return name.starts_with("__") || name.starts_with('.') || name.starts_with("DW.ref.");
  // These letters introduce a nested, local or constant name, or the temporary object of a reference.
  name.remove_prefix(std::min(name.find_first_not_of("_ZNKLGR"), name.size()));
  const std::string_view first = name.substr(std::min(name.find_first_not_of("0123456789"), name.size()));
  constexpr std::array kSpaces{"8penstock", "4asio", "4absl", "4grpc", "9grpc_core", "6google", "6spdlog", "3fmt"};
  return name.starts_with('S') || (first.starts_with("__") && !first.starts_with("__tcf")) ||
         std::ranges::any_of(kSpaces, [name](const char* space) { return name.starts_with(space); });
}

bool is_language_runtime(std::string_view path) {
  constexpr std::array kNames{"libc.so",      "libm.so",     "libpthread.so", "librt.so",
                              "libstdc++.so", "libgcc_s.so", "ld-linux",      "linux-vdso"};
  const std::string_view file = path.substr(path.rfind('/') + 1);
  return std::ranges::any_of(kNames, [file](const char* name) { return file.starts_with(name); });
}

std::string Variable::label() const {
  return name.empty() ? absl::StrCat(module.loaded.name, "+0x", absl::Hex(address - module.loaded.base))
                      : label_of(name);
}

std::string label_of(std::string_view name) {
  // Compilers add a suffix to some local names.
  const std::string whole(name.substr(0, name.starts_with("_Z") ? name.find('.') : name.size()));
  std::string text = whole.starts_with("_Z") ? detail::demangle(whole.c_str()) : whole;
  for (const std::string_view noise : {"(anonymous namespace)::", "[abi:cxx11]"}) {
    for (std::size_t at = 0; (at = text.find(noise)) != std::string::npos;) text.erase(at, noise.size());
  }
  return text;
}

// ---- the file -----------------------------------------------------------------------------------

Module::Module(detail::LoadedModule of, std::string identity, bool has_tasks)
    : loaded(std::move(of)), id(std::move(identity)), is_main(has_tasks), file_(map_file(loaded.path)) {
  constexpr Word kHeaders = 1024;  // they include the build-id
  if (file_.size() < kHeaders) return;
  const auto header = number_in<Elf64_Ehdr>(file_, 0);
  for (Word i = 0; i < header.e_phnum; ++i) {
    const auto segment = number_in<Elf64_Phdr>(file_, header.e_phoff + i * sizeof(Elf64_Phdr));
    const Range range{loaded.base + segment.p_vaddr, loaded.base + segment.p_vaddr + segment.p_memsz};
    if (segment.p_type == PT_GNU_RELRO) relocated = range;
    if (segment.p_type == PT_TLS) first_thread_data = {range.begin, range.begin + segment.p_filesz};
    if (segment.p_type != PT_LOAD) continue;
    whole = {whole.begin != 0 ? whole.begin : range.begin, range.end};
    if ((segment.p_flags & PF_X) != 0) code = range;
    if ((segment.p_flags & PF_W) == 0) continue;
    data = {data.begin != 0 ? data.begin : range.begin, range.end};
    zeroed = {range.begin + segment.p_filesz, range.end};
  }
  data.begin = std::max(data.begin, relocated.end);
  if (try_to_read(whole.begin, kHeaders) != file_.substr(0, kHeaders)) return;
  if (header.e_shoff + header.e_shnum * sizeof(Elf64_Shdr) > file_.size()) return;
  sections_ = {reinterpret_cast<const Elf64_Shdr*>(file_.data() + header.e_shoff), header.e_shnum};
  is_stripped_ = section(".symtab") == nullptr;
  for (const std::string_view name : {".plt", ".plt.sec", ".plt.got"}) {
    if (const Elf64_Shdr* const stubs = section(name))
      stubs_.push_back({loaded.base + stubs->sh_addr, loaded.base + stubs->sh_addr + stubs->sh_size});
  }
}

const Elf64_Shdr* Module::section(std::string_view name) const {
  for (const Elf64_Shdr& each : sections_) {
    const Elf64_Shdr& names = sections_[number_in<Elf64_Ehdr>(file_, 0).e_shstrndx];
    if (name == file_.data() + names.sh_offset + each.sh_name) return &each;
  }
  return nullptr;
}

template <class Entry>
std::span<const Entry> Module::entries(const Elf64_Shdr* table) const {
  if (table == nullptr) return {};
  return {reinterpret_cast<const Entry*>(file_.data() + table->sh_offset), table->sh_size / sizeof(Entry)};
}

Symbol Module::symbol_of(const Elf64_Sym& entry, const Elf64_Shdr& table) const {
  return {loaded.base + entry.st_value, entry.st_size,
          file_.data() + sections_[table.sh_link].sh_offset + entry.st_name, ELF64_ST_TYPE(entry.st_info) == STT_FUNC};
}

// Calls visit(slot, symbol) for each relocation with a name.
template <class Visit>
void Module::for_each_import(Visit visit) const {
  const Elf64_Shdr* const table = section(".dynsym");
  for (const std::string_view name : {".rela.dyn", ".rela.plt"}) {
    for (const Elf64_Rela& each : entries<Elf64_Rela>(section(name))) {
      const Word index = ELF64_R_SYM(each.r_info);
      if (index != 0) visit(loaded.base + each.r_offset, symbol_of(entries<Elf64_Sym>(table)[index], *table));
    }
  }
}

// ---- variables ----------------------------------------------------------------------------------

void Module::list_variables(Module& all) {
  // The linker moves a library's variable into the program if that uses it.
  for_each_import([&](Word slot, const Symbol& symbol) {
    if (slot == symbol.address && find_in(&all, address_of(dlsym(RTLD_NEXT, symbol.name.data()))) == nullptr)
      copies_.push_back(symbol.range());
  });
  std::vector<Symbol> found;
  std::map<std::string_view, Word> guards;  // by the variable's name without "_Z"
  const Elf64_Shdr* const table = section(".symtab");
  for (const Elf64_Sym& entry : entries<Elf64_Sym>(table)) {
    const int type = ELF64_ST_TYPE(entry.st_info);
    const bool is_data = type == STT_OBJECT && data.contains(loaded.base + entry.st_value);
    if (entry.st_size == 0 || (!is_data && type != STT_TLS)) continue;
    const Symbol symbol = symbol_of(entry, *table);
    if (is_foreign(symbol.name)) continue;
    if (!is_data) {
      thread_locals_.push_back({entry.st_value, symbol.size, symbol.name});
    } else if (symbol.name.starts_with("_ZGV")) {
      guards.emplace(symbol.name.substr(4), symbol.address);
    } else if (!is_foreign_data(symbol.address)) {
      found.push_back(without_red_zone(symbol));
    }
  }
  std::ranges::sort(found, is_listed_before);
  for (const Symbol& symbol : found) {
    if (!variables_.empty() && variables_.back().range().contains(symbol.address)) continue;  // an alias
    Variable& variable = variables_.emplace_back(symbol, *this);
    const auto guard = symbol.name.starts_with("_Z") ? guards.find(symbol.name.substr(2)) : guards.end();
    if (guard != guards.end()) by_guard_.emplace(variable.guard = guard->second, &variable);
  }
  madvise(const_cast<char*>(file_.data()), file_.size(), MADV_DONTNEED);  // an idle worker should stay small
}

const Variable* Module::variable_at(Word address) const {
  const Variable* const last = last_beginning_by(variables_, address);
  return last != nullptr && last->range().contains(address) ? last : nullptr;
}

const Variable* Module::variable_after(Word address) const {
  const auto after = std::ranges::upper_bound(variables_, address, {}, &Symbol::address);
  return after != variables_.end() ? &*after : nullptr;
}

const Variable* Module::variable_with_guard(Word guard) const {
  const auto found = by_guard_.find(guard);
  return found != by_guard_.end() ? found->second : nullptr;
}

Word Module::block_of_thread() const {
  void* const handle = dlopen(id.starts_with("program") ? nullptr : loaded.path.c_str(), RTLD_LAZY | RTLD_NOLOAD);
  void* block = nullptr;
  if (handle == nullptr) return 0;
  dlinfo(handle, RTLD_DI_TLS_DATA, static_cast<void*>(&block));
  dlclose(handle);
  return address_of(block);
}

bool Module::is_foreign_data(Word address) const {
  return std::ranges::any_of(copies_, [address](Range copy) { return copy.contains(address); }) ||
         (is_stripped() && is_marked(address));
}

// ---- code ---------------------------------------------------------------------------------------

void Module::list_symbols() {
  const Elf64_Shdr* const table = section(".symtab");
  for (const Elf64_Sym& entry : entries<Elf64_Sym>(table)) {
    const int type = ELF64_ST_TYPE(entry.st_info);
    if (entry.st_size == 0 || entry.st_shndx == SHN_UNDEF || (type != STT_FUNC && type != STT_OBJECT)) continue;
    symbols_.push_back(symbol_of(entry, *table));
  }
  // The index for unwinding lists the functions of a stripped module. After 12 bytes, it has two offsets for each function:
  // that of its code, and that of a record whose fourth number is its size.
  const Elf64_Shdr* const index = table == nullptr ? section(".eh_frame_hdr") : nullptr;
  const std::span<const std::int32_t> offsets = entries<std::int32_t>(index);
  const Word origin = index == nullptr ? 0 : loaded.base + index->sh_addr;
  for (std::size_t i = 3; i + 1 < offsets.size() && (i - 3) / 2 < static_cast<std::size_t>(offsets[2]); i += 2) {
    symbols_.push_back({origin + offsets[i], number_at<std::uint32_t>(origin + offsets[i + 1] + 12), "", true});
  }
  std::ranges::sort(symbols_, is_listed_before);
  for_each_import([this](Word slot, const Symbol& symbol) { imports_.emplace(slot, symbol.name); });
}

const Symbol* Module::symbol_at(Word address) {
  if (symbols_.empty()) list_symbols();
  const Symbol* last = last_beginning_by(symbols_, address);
  // Of the names of a sanitizer's wrapper, this one shows that it is no code of the user.
  for (const Symbol* alias = last;
       alias != nullptr && alias != symbols_.data() && alias[-1].address == last->address;) {
    if ((--alias)->name.starts_with(kInterceptor)) last = alias;
  }
  return last != nullptr && last->range().contains(address) ? last : nullptr;
}

std::string_view Module::import_at(Word slot) {
  if (symbols_.empty()) list_symbols();
  const auto found = imports_.find(slot);
  return found != imports_.end() ? found->second : std::string_view();
}

bool Module::is_stub(Word address) const {
  return std::ranges::any_of(stubs_, [address](Range stubs) { return stubs.contains(address); });
}

bool Module::is_marked(Word address) {
  for (Word at = address_of(__start_penstock_ranges); at < address_of(__stop_penstock_ranges); at += 8) {
    if (Range{at + number_at<std::int32_t>(at), at + 4 + number_at<std::int32_t>(at + 4)}.contains(address))
      return true;
  }
  return false;
}

std::span<const Word> Module::initialisers() const {
  const Elf64_Shdr* const list = section(".init_array");
  if (list == nullptr) return {};
  return {static_cast<const Word*>(pointer_to(loaded.base + list->sh_addr)), list->sh_size / kWord};
}

// ---- the list -----------------------------------------------------------------------------------

std::vector<Module*> update_modules() {
  constexpr Word kLargestOwnCode = Word{16} << 20;
  static auto& mutex = *new detail::Mutex;
  static std::optional<std::uint64_t> known_generation;
  const std::uint64_t generation = detail::library_generation();
  const detail::MutexLock lock(mutex);
  if (std::exchange(known_generation, generation) == generation) return {};
  std::vector<detail::ListedModule> listed = detail::list_modules();
  for (Module* known = first_module(); known != nullptr; known = known->next) {
    known->is_loaded =
        known->is_loaded && std::ranges::any_of(listed, [known](const detail::ListedModule& each) {
          return each.module.base == known->loaded.base && each.module.build_id == known->loaded.build_id;
        });
  }
  std::vector<Module*> added;
  const auto add = [&](const detail::LoadedModule& loaded, const std::string& id, bool is_main) {
    if (module_with(id) != nullptr) return;
    auto module = std::make_unique<Module>(loaded, id, is_main);
    // Without names, Penstock's own code and variables are known only in the module that contains it.
    const Word own_code = reinterpret_cast<Word>(&update_modules);
    const bool is_readable = !module->is_stripped() || (module->code.contains(own_code) && Module::is_marked(own_code));
    if (!module->is_usable() || !is_readable || (!is_main && module->code.end - module->code.begin > kLargestOwnCode))
      return;
    module->next = added.empty() ? first_module() : added.back();
    added.push_back(module.release());
  };
  add(listed.front().module, "program" + listed.front().module.build_id, true);
  for (const detail::Library& library : detail::own_libraries()) {
    const auto same = std::ranges::find(listed, library.name, [](const detail::ListedModule& each) {
      return each.soname.empty() ? each.module.name : each.soname;
    });
    if (same == listed.end() || library.path.empty()) continue;
    const bool has_tasks = std::ranges::count(detail::task_modules(), library.build_id, &detail::Module::build_id) > 0;
    same->module.path = library.path;
    if (has_tasks || !is_installed_package(library.path)) add(same->module, library.build_id, has_tasks);
  }
  if (added.empty()) return {};
  for (Module* const module : added) module->list_variables(*added.back());
  newest_module = added.back();
  return added;
}

Module* first_module() { return newest_module; }

Module* module_at(Word address) { return find_in(first_module(), address); }

Module* module_with(std::string_view id) {
  Module* module = first_module();
  while (module != nullptr && !(module->id == id && module->is_loaded)) module = module->next;
  return module;
}

}  // namespace penstock::proto_globals
