// A shared library calls other libraries through a table of addresses, which the dynamic linker fills as the library's
// relocations tell it. This file replaces the entries for the generator's functions.
#include "runtime/own_generator.hpp"

#include <dlfcn.h>
#include <link.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <span>

#include "penstock/detail/mutex.hpp"

namespace penstock::detail {
namespace {

// The libraries only spread timers and choose among equals, and do that rarely. So this needs no state.
long random_for_library() {
  auto bits = static_cast<std::uint64_t>(std::chrono::steady_clock::now().time_since_epoch().count());
  [[maybe_unused]] const ssize_t read = getrandom(&bits, sizeof bits, GRND_NONBLOCK);  // otherwise the time will do
  return static_cast<long>(bits & RAND_MAX);
}
int rand_for_library() { return static_cast<int>(random_for_library()); }
void ignore_seed(unsigned) {}

// Returns null for other functions.
void* replacement_of(std::string_view function) {
  if (function == "rand") return reinterpret_cast<void*>(&rand_for_library);
  if (function == "random") return reinterpret_cast<void*>(&random_for_library);
  if (function == "srand" || function == "srandom") return reinterpret_cast<void*>(&ignore_seed);
  return nullptr;
}

// A shared library as the dynamic linker has loaded it.
class LoadedLibrary {
 public:
  explicit LoadedLibrary(const dl_phdr_info& info) : base_(info.dlpi_addr) {
    for (const ElfW(Phdr) & segment : std::span(info.dlpi_phdr, info.dlpi_phnum)) {
      const std::uintptr_t begin = base_ + segment.p_vaddr;
      if (segment.p_type == PT_DYNAMIC) dynamic_ = reinterpret_cast<const ElfW(Dyn)*>(begin);
      if (segment.p_type != PT_GNU_RELRO) continue;
      read_only_begin_ = page_of(begin);
      read_only_end_ = page_of(begin + segment.p_memsz);
    }
  }

  void redirect_generator() const {
    if (value_of(DT_PLTREL) == DT_RELA) redirect(DT_JMPREL, DT_PLTRELSZ);
    redirect(DT_RELA, DT_RELASZ);  // a library that was compiled with -fno-plt has its calls here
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

  void redirect(int table_tag, int size_tag) const {
    const auto* const symbols = table<ElfW(Sym)>(DT_SYMTAB);
    const char* const names = table<char>(DT_STRTAB);
    for (const auto& relocation : std::span(table<ElfW(Rela)>(table_tag), value_of(size_tag) / sizeof(ElfW(Rela)))) {
      const auto index = sizeof(void*) == 8 ? ELF64_R_SYM(relocation.r_info) : ELF32_R_SYM(relocation.r_info);
      if (index == 0 || symbols[index].st_shndx != SHN_UNDEF) continue;
      if (void* const function = replacement_of(names + symbols[index].st_name)) {
        write(base_ + relocation.r_offset, function);
      }
    }
  }

  void write(std::uintptr_t entry, void* function) const {
    const bool is_read_only = entry >= read_only_begin_ && entry < read_only_end_;
    void* const page = reinterpret_cast<void*>(page_of(entry));
    if (is_read_only && mprotect(page, 1, PROT_READ | PROT_WRITE) != 0) return;
    std::atomic_ref(*reinterpret_cast<void**>(entry)).store(function);
    if (is_read_only) mprotect(page, 1, PROT_READ);
  }

  const std::uintptr_t base_;
  const ElfW(Dyn) * dynamic_ = nullptr;
  std::uintptr_t read_only_begin_ = 0;
  std::uintptr_t read_only_end_ = 0;
};

// The other libraries call code of this one from now on. So it must stay, even if it is in a plug-in that is closed.
void keep_this_code_loaded() {
  Dl_info info{};
  if (dladdr(reinterpret_cast<void*>(&ignore_seed), &info) == 0) return;
  if (dlopen(info.dli_fname, RTLD_LAZY | RTLD_NOLOAD | RTLD_NODELETE) == nullptr) dlerror();  // the program itself
}

}  // namespace

void give_own_generator(std::string_view prefix) {
  keep_this_code_loaded();
  static Mutex mutex;  // one thread must not protect a page again while another one writes to it
  const MutexLock lock(mutex);
  dl_iterate_phdr(
      [](dl_phdr_info* info, std::size_t, void* wanted) {
        const std::string_view path = info->dlpi_name != nullptr ? info->dlpi_name : "";
        if (path.substr(path.rfind('/') + 1).starts_with(*static_cast<std::string_view*>(wanted)))
          LoadedLibrary(*info).redirect_generator();
        return 0;
      },
      &prefix);
}

}  // namespace penstock::detail
