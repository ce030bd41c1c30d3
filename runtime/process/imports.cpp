#include "runtime/process/imports.hpp"

#include <link.h>
#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <cstdint>
#include <span>

#include "penstock/detail/mutex.hpp"
#include "runtime/process/for_each_module.hpp"

namespace penstock::detail {
namespace {

// A program or shared library as the dynamic linker has loaded it.
class ImportingModule {
 public:
  explicit ImportingModule(const dl_phdr_info& info) : base_(info.dlpi_addr) {
    for (const ElfW(Phdr) & segment : std::span(info.dlpi_phdr, info.dlpi_phnum)) {
      const std::uintptr_t begin = base_ + segment.p_vaddr;
      if (segment.p_type == PT_DYNAMIC) dynamic_ = reinterpret_cast<const ElfW(Dyn)*>(begin);
      if (segment.p_type != PT_GNU_RELRO) continue;
      read_only_begin_ = page_of(begin);
      read_only_end_ = page_of(begin + segment.p_memsz);
    }
  }

  // Returns the number of entries that it has replaced.
  int replace(Replacement replacement_of) const {
    const int calls = value_of(DT_PLTREL) == DT_RELA ? redirect(DT_JMPREL, DT_PLTRELSZ, replacement_of) : 0;
    // A library that was compiled with -fno-plt has its calls here.
    return calls + redirect(DT_RELA, DT_RELASZ, replacement_of);
  }

 private:
  static std::uintptr_t page_of(std::uintptr_t address) {
    return address - address % static_cast<std::uintptr_t>(sysconf(_SC_PAGESIZE));
  }

  // Returns 0 if the library has no such entry.
  std::uintptr_t value_of(int tag) const {
    for (const ElfW(Dyn)* entry = dynamic_; entry != nullptr && entry->d_tag != DT_NULL; ++entry) {
      if (entry->d_tag == tag) return entry->d_un.d_val;
    }
    return 0;
  }
  // Some dynamic linkers have added the base to these addresses, and others have not.
  template <class T>
  const T* table(int tag) const {
    const std::uintptr_t address = value_of(tag);
    return reinterpret_cast<const T*>(address < base_ ? base_ + address : address);
  }

  int redirect(int table_tag, int size_tag, Replacement replacement_of) const {
    int replaced = 0;
    const auto* const symbols = table<ElfW(Sym)>(DT_SYMTAB);
    const char* const names = table<char>(DT_STRTAB);
    for (const auto& relocation : std::span(table<ElfW(Rela)>(table_tag), value_of(size_tag) / sizeof(ElfW(Rela)))) {
      const auto index = sizeof(void*) == 8 ? ELF64_R_SYM(relocation.r_info) : ELF32_R_SYM(relocation.r_info);
      if (index == 0 || symbols[index].st_shndx != SHN_UNDEF) continue;
      if (void* const function = replacement_of(names + symbols[index].st_name)) {
        replaced += write(base_ + relocation.r_offset, function) ? 1 : 0;
      }
    }
    return replaced;
  }

  bool write(std::uintptr_t entry, void* function) const {
    const bool is_read_only = entry >= read_only_begin_ && entry < read_only_end_;
    void* const page = reinterpret_cast<void*>(page_of(entry));
    if (is_read_only && mprotect(page, 1, PROT_READ | PROT_WRITE) != 0) return false;
    std::atomic_ref(*reinterpret_cast<void**>(entry)).store(function);
    if (is_read_only) mprotect(page, 1, PROT_READ);
    return true;
  }

  const std::uintptr_t base_;
  const ElfW(Dyn) * dynamic_ = nullptr;
  std::uintptr_t read_only_begin_ = 0;
  std::uintptr_t read_only_end_ = 0;
};

}  // namespace

int replace_imports(absl::FunctionRef<bool(std::string_view path)> is_wanted, Replacement replacement_of) {
  static Mutex mutex;  // one thread must not protect a page again while another one writes to it
  const MutexLock lock(mutex);
  int replaced = 0;
  for_each_module([&](const dl_phdr_info& info) {
    if (is_wanted(info.dlpi_name != nullptr ? info.dlpi_name : ""))
      replaced += ImportingModule(info).replace(replacement_of);
    return false;
  });
  return replaced;
}

}  // namespace penstock::detail
