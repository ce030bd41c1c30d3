// Looks up the function, the file and the line of an address, so that a profile can show names instead of addresses.
//
// DWARF, the format of debug information, has a tree of entries (Dwarf_Die) for each compilation unit. lines_at() finds
// the unit and the function that contain an address, and descends through the calls that were inlined there. libdw's
// `bias` is the difference between a module's addresses and those in its debug information.
//
// A build without the headers of libdw gets only the stubs at the end of this file.
#include "proto/profile/symbols.hpp"

#if __has_include(<elfutils/libdwfl.h>)
#include <dwarf.h>
#include <elfutils/libdwfl.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <map>
#include <optional>
#include <utility>

#include "proto/profile/libdw.hpp"

namespace penstock::proto_profile {
namespace {

std::string text_or_empty(const char* text) { return text != nullptr ? text : ""; }

std::string_view build_id_of(Dwfl_Module* module) {
  const unsigned char* id = nullptr;
  GElf_Addr ignored = 0;
  const int size = std::max(libdw().dwfl_module_build_id(module, &id, &ignored), 0);
  return {reinterpret_cast<const char*>(id), static_cast<std::size_t>(size)};
}

// Finds a separate debug file by its build-id, or by the name in .gnu_debuglink, in the folders where gdb looks. The
// standard function of libdw would also ask servers for it.
int find_debug_file(Dwfl_Module* module, void** data, const char* name, Dwarf_Addr base, const char* path,
                    const char* link, GElf_Word checksum, char** found) {
  namespace fs = std::filesystem;
  const int by_id = libdw().dwfl_build_id_find_debuginfo(module, data, name, base, path, link, checksum, found);
  if (by_id >= 0 || path == nullptr || link == nullptr || build_id_of(module).empty()) return by_id;
  std::error_code ignored;
  const fs::path folder = fs::canonical(path, ignored).parent_path();
  for (const fs::path& each :
       {folder / link, folder / ".debug" / link, "/usr/lib/debug" / folder.relative_path() / link}) {
    // Skip the program itself, and any file that cannot be read or has another build-id.
    if (fs::equivalent(each, path, ignored) || !Symbols::open(each, build_id_of(module))) continue;
    *found = strdup(each.c_str());
    return open_regular_file(each);
  }
  return -1;
}

// Implements Symbols with one session of libdw. It caches the functions of each compilation unit, and the ranges of
// symbols.
class DwarfSymbols final : public Symbols {
 public:
  ~DwarfSymbols() override { dw_.dwfl_end(session_); }

  // Opens the file, and takes over its descriptor. Returns false if it cannot be read or has another build-id.
  bool read(int file, const std::string& path, std::string_view build_id) {
    if (session_ != nullptr) module_ = dw_.dwfl_report_elf(session_, path.c_str(), path.c_str(), file, 0, true);
    if (module_ == nullptr) {
      close(file);
      return false;
    }
    dw_.dwfl_report_end(session_, nullptr, nullptr);
    GElf_Addr ignored = 0;
    dw_.dwfl_module_getelf(module_, &ignored);
    return build_id_of(module_) == build_id;
  }

  std::vector<SourceLine> lines_at(std::uint64_t address) override {
    // The first line is the place of the instruction itself. Each inlined function then gives its name to the last line
    // so far, and adds the line from which it was called. The symbol table names the outermost function.
    std::vector<SourceLine> lines(1);
    Dwarf_Addr bias = 0;
    if (Dwarf_Die* const unit = unit_at(address, bias)) {
      if (Dwarf_Line* const line = dw_.dwarf_getsrc_die(unit, address - bias)) {
        lines.back().file = text_or_empty(dw_.dwarf_linesrc(line, nullptr, nullptr));
        dw_.dwarf_lineno(line, &lines.back().line);
      }
      std::vector<Dwarf_Die> inlined;
      const auto [functions, is_new] = functions_.try_emplace(unit->addr);
      if (is_new) list_functions(*unit, functions->second);
      for (Dwarf_Die& function : functions->second) {
        if (dw_.dwarf_haspc(&function, address - bias) <= 0) continue;
        find_inlined(function, address - bias, inlined);
        break;
      }
      for (Dwarf_Die& function : inlined) {
        lines.back().function = name_of(function);
        lines.push_back(call_of(function, unit));
      }
    }
    lines.back().function = function_at(address);
    return lines;
  }

  // libdw searches all symbols for each address, so this remembers their ranges.
  std::string function_at(std::uint64_t address) override {
    const auto known = names_.upper_bound(address);
    if (known != names_.end() && known->second.first <= address) return known->second.second;
    GElf_Off offset = 0;
    GElf_Sym symbol{};
    const char* const name = dw_.dwfl_module_addrinfo(module_, address, &offset, &symbol, nullptr, nullptr, nullptr);
    if (name != nullptr && offset < symbol.st_size)
      names_[address - offset + symbol.st_size] = {address - offset, name};
    return text_or_empty(name);
  }

 private:
  // Returns the compilation unit that has the address. It may have to search all units, because clang writes no index
  // of the addresses.
  Dwarf_Die* unit_at(Dwarf_Addr address, Dwarf_Addr& bias) {
    Dwarf_Die* unit = dw_.dwfl_module_addrdie(module_, address, &bias);
    if (unit != nullptr && dw_.dwarf_haspc(unit, address - bias) > 0) return unit;
    for (unit = nullptr; (unit = dw_.dwfl_module_nextcu(module_, unit, &bias)) != nullptr;) {
      if (dw_.dwarf_haspc(unit, address - bias) > 0) break;
    }
    return unit;
  }

  // Appends all functions below `parent` that have code. Code can be in a namespace, and that of a lambda in another
  // function, where dwarf_getscopes() does not look.
  void list_functions(Dwarf_Die parent, std::vector<Dwarf_Die>& functions) {
    Dwarf_Die child;
    for (int end = dw_.dwarf_child(&parent, &child); end == 0; end = dw_.dwarf_siblingof(&child, &child)) {
      const int tag = dw_.dwarf_tag(&child);
      if (tag == DW_TAG_subprogram &&
          (dw_.dwarf_hasattr(&child, DW_AT_low_pc) != 0 || dw_.dwarf_hasattr(&child, DW_AT_ranges) != 0))
        functions.push_back(child);
      if (tag != DW_TAG_inlined_subroutine) list_functions(child, functions);
    }
  }

  // Appends the inlined functions at the address, the innermost first.
  void find_inlined(Dwarf_Die parent, Dwarf_Addr address, std::vector<Dwarf_Die>& inlined) {
    Dwarf_Die child;
    for (int end = dw_.dwarf_child(&parent, &child); end == 0; end = dw_.dwarf_siblingof(&child, &child)) {
      const int tag = dw_.dwarf_tag(&child);
      const bool is_scope = tag == DW_TAG_inlined_subroutine || tag == DW_TAG_lexical_block;
      if (!is_scope || dw_.dwarf_haspc(&child, address) <= 0) continue;
      find_inlined(child, address, inlined);
      if (tag == DW_TAG_inlined_subroutine) inlined.push_back(child);
      return;
    }
  }

  std::string name_of(Dwarf_Die& function) {
    Dwarf_Attribute value;
    const char* const name = dw_.dwarf_formstring(dw_.dwarf_attr_integrate(&function, DW_AT_linkage_name, &value));
    return text_or_empty(
        name != nullptr ? name : dw_.dwarf_formstring(dw_.dwarf_attr_integrate(&function, DW_AT_name, &value)));
  }

  std::optional<Dwarf_Word> number_of(Dwarf_Die& entry, unsigned name) {
    Dwarf_Attribute value;
    Dwarf_Word number = 0;
    if (dw_.dwarf_formudata(dw_.dwarf_attr_integrate(&entry, name, &value), &number) != 0) return std::nullopt;
    return number;
  }

  // Returns the file and the line from which an inlined function was called. The name of the caller stays empty.
  SourceLine call_of(Dwarf_Die& inlined, Dwarf_Die* unit) {
    Dwarf_Files* files = nullptr;
    const auto file = number_of(inlined, DW_AT_call_file);
    if (!file || dw_.dwarf_getsrcfiles(unit, &files, nullptr) != 0) return {};
    return {"", text_or_empty(dw_.dwarf_filesrc(files, *file, nullptr, nullptr)),
            static_cast<int>(number_of(inlined, DW_AT_call_line).value_or(0))};
  }

  const Libdw& dw_ = libdw();
  const Dwfl_Callbacks callbacks_{nullptr, find_debug_file, nullptr, nullptr};
  Dwfl* const session_ = dw_.dwfl_begin(&callbacks_);
  Dwfl_Module* module_ = nullptr;
  std::map<const void*, std::vector<Dwarf_Die>> functions_;  // the functions that have code, by their unit
  // Maps the end address of each symbol that was found to its start address and its name.
  std::map<std::uint64_t, std::pair<std::uint64_t, const char*>> names_;
};

}  // namespace

bool Symbols::are_available() { return libdw().is_complete; }

std::unique_ptr<Symbols> Symbols::open(const std::string& path, std::string_view build_id) {
  const int file = are_available() ? open_regular_file(path) : -1;
  if (file < 0) return nullptr;
  auto symbols = std::make_unique<DwarfSymbols>();
  return symbols->read(file, path, build_id) ? std::move(symbols) : nullptr;
}

}  // namespace penstock::proto_profile

#else

bool penstock::proto_profile::Symbols::are_available() { return false; }
std::unique_ptr<penstock::proto_profile::Symbols> penstock::proto_profile::Symbols::open(const std::string&,
                                                                                         std::string_view) {
  return nullptr;
}

#endif
