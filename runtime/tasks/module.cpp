#include "penstock/detail/tasks/module.hpp"

#include <elf.h>
#include <link.h>
#include <unistd.h>

#include <cstring>
#include <map>
#include <stdexcept>
#include <unordered_map>
#include <utility>

#include "penstock/detail/tasks/libraries.hpp"
#include "runtime/process/for_each_module.hpp"
#include "runtime/tasks/module_cache.hpp"
#include "runtime/tasks/module_list.hpp"

namespace penstock::detail {

namespace {

bool holds(const dl_phdr_info& info, std::uintptr_t address, std::uint32_t flags) {
  for (int i = 0; i < info.dlpi_phnum; ++i) {
    const ElfW(Phdr)& segment = info.dlpi_phdr[i];
    if (segment.p_type != PT_LOAD || (segment.p_flags & flags) != flags) continue;
    const std::uintptr_t begin = info.dlpi_addr + segment.p_vaddr;
    if (address >= begin && address - begin < segment.p_memsz) return true;
  }
  return false;
}

std::size_t align_up(std::size_t size, std::size_t alignment) { return (size + alignment - 1) / alignment * alignment; }

// Finds the build-id among the notes of one segment.
std::string_view build_id_in(const char* notes, std::size_t size, std::size_t alignment) {
  while (size >= sizeof(ElfW(Nhdr))) {
    ElfW(Nhdr) header;
    std::memcpy(&header, notes, sizeof header);
    const std::size_t name_at = sizeof header;
    const std::size_t id_at = align_up(name_at + header.n_namesz, alignment);
    const std::size_t next = align_up(id_at + header.n_descsz, alignment);
    if (id_at + header.n_descsz > size) return {};
    if (header.n_type == NT_GNU_BUILD_ID && header.n_namesz == 4 && std::memcmp(notes + name_at, "GNU", 4) == 0) {
      return {notes + id_at, header.n_descsz};
    }
    if (next >= size) return {};
    notes += next;
    size -= next;
  }
  return {};
}

std::string_view build_id_of(const dl_phdr_info& info) {
  for (int i = 0; i < info.dlpi_phnum; ++i) {
    const ElfW(Phdr)& segment = info.dlpi_phdr[i];
    if (segment.p_type != PT_NOTE) continue;
    const auto* notes = reinterpret_cast<const char*>(info.dlpi_addr + segment.p_vaddr);
    std::string_view id = build_id_in(notes, segment.p_memsz, segment.p_align == 8 ? 8 : 4);
    if (id.empty()) id = build_id_in(notes, segment.p_memsz, 4);  // mold puts notes of both alignments into one segment
    if (!id.empty()) return id;
  }
  return {};
}

// A short name for messages. Links in /proc lead to names such as "/bin/app (deleted)", or "/memfd:app (deleted)" for a
// program that runs from memory.
std::string name_of(std::string path) {
  if (path.starts_with("/proc/")) {
    char target[4096];
    const ssize_t length = ::readlink(path.c_str(), target, sizeof target);
    path = length > 0 ? std::string(target, static_cast<std::size_t>(length)) : "program";
  }
  std::string_view name = path;
  constexpr std::string_view kDeleted = " (deleted)";
  constexpr std::string_view kMemory = "memfd:";
  name.remove_prefix(name.rfind('/') + 1);
  if (name.ends_with(kDeleted)) name.remove_suffix(kDeleted.size());
  if (name.starts_with(kMemory)) name.remove_prefix(kMemory.size());
  return std::string(name);
}

// The linker's list has no name for the program itself, and its file may have been replaced. /proc/self/exe still leads
// to the running version.
LoadedModule describe(const dl_phdr_info& info) {
  LoadedModule module;
  module.base = info.dlpi_addr;
  module.build_id = build_id_of(info);
  const std::string path = info.dlpi_name == nullptr ? "" : info.dlpi_name;
  module.path = path.empty() ? "/proc/self/exe" : path;
  module.name = name_of(module.path);
  return module;
}

// Returns the names in the entries with this tag, which is DT_SONAME or DT_NEEDED.
std::vector<std::string> names_in(const dl_phdr_info& info, std::uintptr_t dynamic_section, int tag) {
  std::uintptr_t strings = 0;
  std::vector<std::uintptr_t> offsets;
  for (const auto* entry = reinterpret_cast<const ElfW(Dyn)*>(dynamic_section); entry->d_tag != DT_NULL; ++entry) {
    if (entry->d_tag == DT_STRTAB) strings = entry->d_un.d_ptr;
    if (entry->d_tag == tag) offsets.push_back(entry->d_un.d_val);
  }
  if (!holds(info, strings, PF_R)) strings += info.dlpi_addr;  // a read-only section is not relocated
  std::vector<std::string> names;
  for (const std::uintptr_t offset : offsets) {
    if (holds(info, strings + offset, PF_R)) names.emplace_back(reinterpret_cast<const char*>(strings + offset));
  }
  return names;
}

dl_phdr_info first_module() {
  dl_phdr_info first{};
  for_each_module([&](const dl_phdr_info& info) {
    first = info;
    return true;
  });
  return first;
}

CodeReference find_reference(const void* address) {
  const std::optional<LoadedModule> module = module_of(address);
  if (!module) return {};
  return {module->build_id, reinterpret_cast<std::uintptr_t>(address) - module->base};
}

const void* find_address(const std::string& build_id, std::uint64_t offset) {
  const void* code = nullptr;
  for_each_module([&](const dl_phdr_info& info) {
    const std::uintptr_t address = info.dlpi_addr + offset;
    if (!holds(info, address, PF_X) || build_id_of(info) != build_id) return false;
    code = reinterpret_cast<const void*>(address);
    return true;
  });
  return code;
}

}  // namespace

std::uint64_t library_generation() {
  std::uint64_t count = 0;
  for_each_module([&](const dl_phdr_info& info) {
    count = info.dlpi_adds + info.dlpi_subs;
    return true;
  });
  return count;
}

std::vector<ListedModule> list_modules() {
  std::vector<ListedModule> modules;
  for_each_module([&](const dl_phdr_info& info) {
    ListedModule& listed = modules.emplace_back(ListedModule{describe(info), ""});
    for (int i = 0; i < info.dlpi_phnum; ++i) {
      if (info.dlpi_phdr[i].p_type != PT_DYNAMIC) continue;
      listed.address = info.dlpi_addr + info.dlpi_phdr[i].p_vaddr;
      for (std::string& name : names_in(info, listed.address, DT_SONAME)) listed.soname = std::move(name);
      listed.needed = names_in(info, listed.address, DT_NEEDED);
    }
    return false;
  });
  return modules;
}

std::optional<ModuleView> view_module_of(std::uintptr_t address) {
  std::optional<ModuleView> found;
  for_each_module([&](const dl_phdr_info& info) {
    if (holds(info, address, 0))
      found = {build_id_of(info), info.dlpi_name != nullptr ? info.dlpi_name : "", info.dlpi_addr};
    return found.has_value();
  });
  return found;
}

std::optional<LoadedModule> module_of(const void* address) {
  std::optional<LoadedModule> module;
  for_each_module([&](const dl_phdr_info& info) {
    if (!holds(info, reinterpret_cast<std::uintptr_t>(address), 0)) return false;
    module = describe(info);
    return true;
  });
  return module;
}

std::optional<LoadedModule> find_module(std::string_view build_id) {
  std::optional<LoadedModule> module;
  for_each_module([&](const dl_phdr_info& info) {
    if (build_id_of(info) != build_id) return false;
    module = describe(info);
    return true;
  });
  return module;
}

// The program itself is never unloaded, so its code needs neither the linker's lock nor that of the cache.
std::optional<ProgramCode> code_in_program(const void* address) {
  static const dl_phdr_info program = first_module();
  static const std::string_view program_id = build_id_of(program);
  const auto at = reinterpret_cast<std::uintptr_t>(address);
  if (program_id.empty() || !holds(program, at, PF_X)) return std::nullopt;
  return ProgramCode{program_id, at - program.dlpi_addr};
}

CodeReference reference_to_code(const void* address) {
  if (const auto own = code_in_program(address)) return {std::string(own->build_id), own->offset};
  static auto& cache = *new ModuleCache<std::unordered_map<const void*, CodeReference>>;
  CodeReference reference = cache.get(address, find_reference);
  if (reference.build_id.empty()) {
    throw std::runtime_error("module has no build-id; link with -Wl,--build-id.");
  }
  return reference;
}

const void* find_code(const CodeReference& reference) {
  if (reference.build_id.empty()) return nullptr;
  static auto& cache = *new ModuleCache<std::map<std::pair<std::string, std::uint64_t>, const void*>>;
  return cache.get({reference.build_id, reference.offset},
                   [](const auto& key) { return find_address(key.first, key.second); });
}

std::string to_hex(std::string_view bytes) {
  static constexpr char kDigits[] = "0123456789abcdef";
  std::string hex;
  for (const char byte : bytes) {
    const auto value = static_cast<unsigned char>(byte);
    hex += kDigits[value >> 4];
    hex += kDigits[value & 15];
  }
  return hex;
}

}  // namespace penstock::detail
