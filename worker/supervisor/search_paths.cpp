// Edits the ELF file of an uploaded program or library, so that its built-in search path comes after LD_LIBRARY_PATH.
// The program then loads the libraries that were uploaded with it, and not other versions on this machine.
#include "worker/supervisor/search_paths.hpp"

#include <elf.h>

#include <cstdint>
#include <cstring>
#include <fstream>
#include <optional>
#include <vector>

namespace penstock::worker {
namespace {

template <class Record>
bool read_record(std::fstream& file, std::uint64_t offset, Record& record) {
  return file.seekg(static_cast<std::streamoff>(offset)).read(reinterpret_cast<char*>(&record), sizeof record).good();
}

// Returns the program headers, or none if this is no valid 64-bit ELF file.
std::vector<Elf64_Phdr> segments_of(std::fstream& file) {
  Elf64_Ehdr header{};
  if (!read_record(file, 0, header) || std::memcmp(header.e_ident, ELFMAG, SELFMAG) != 0 ||
      header.e_ident[EI_CLASS] != ELFCLASS64)
    return {};
  std::vector<Elf64_Phdr> segments(header.e_phnum);
  for (std::size_t i = 0; i < segments.size(); ++i) {
    if (!read_record(file, header.e_phoff + i * sizeof(Elf64_Phdr), segments[i])) return {};
  }
  return segments;
}

// Returns the string at a virtual address. For an address below a segment, the unsigned difference wraps, so one
// comparison checks both bounds.
std::string text_at(std::fstream& file, const std::vector<Elf64_Phdr>& segments, std::uint64_t address) {
  std::string text;
  for (const Elf64_Phdr& segment : segments) {
    if (segment.p_type != PT_LOAD || address - segment.p_vaddr >= segment.p_filesz) continue;
    std::getline(file.seekg(static_cast<std::streamoff>(address - segment.p_vaddr + segment.p_offset)), text, '\0');
  }
  return text;
}

bool has_build_id(std::fstream& file, const std::vector<Elf64_Phdr>& segments) {
  for (const Elf64_Phdr& segment : segments) {
    if (segment.p_type != PT_NOTE) continue;
    const std::uint64_t unit = segment.p_align == 8 ? 8 : 4;
    const auto aligned = [unit](std::uint64_t size) { return (size + unit - 1) / unit * unit; };
    Elf64_Nhdr note{};
    for (std::uint64_t at = 0; at < segment.p_filesz && read_record(file, segment.p_offset + at, note);
         at += aligned(sizeof note + note.n_namesz) + aligned(note.n_descsz)) {
      if (note.n_type == NT_GNU_BUILD_ID && note.n_namesz == sizeof ELF_NOTE_GNU) return true;
    }
  }
  return false;
}

}  // namespace

std::string demote_rpath(const ProgramFile& file) {
  std::fstream elf(file.path(), std::ios::in | std::ios::out | std::ios::binary);
  const std::vector<Elf64_Phdr> segments = segments_of(elf);
  // Find the position of the DT_RPATH entry in the file, the offset of its text, and the address of the string table.
  std::optional<std::uint64_t> rpath_at;
  std::uint64_t rpath = 0;
  std::uint64_t strings = 0;
  for (const Elf64_Phdr& segment : segments) {
    if (segment.p_type != PT_DYNAMIC) continue;
    Elf64_Dyn entry{};
    for (std::uint64_t at = segment.p_offset; read_record(elf, at, entry) && entry.d_tag != DT_NULL;
         at += sizeof entry) {
      if (entry.d_tag == DT_RUNPATH) return "";  // then the dynamic linker ignores a DT_RPATH
      if (entry.d_tag == DT_STRTAB) strings = entry.d_un.d_ptr;
      if (entry.d_tag != DT_RPATH) continue;
      rpath_at = at;
      rpath = entry.d_un.d_val;
    }
  }
  if (!rpath_at || !has_build_id(elf, segments)) return "";
  // Both kinds of entry have the same layout, so only the tag is overwritten.
  constexpr Elf64_Sxword kTag = DT_RUNPATH;
  elf.seekp(static_cast<std::streamoff>(*rpath_at)).write(reinterpret_cast<const char*>(&kTag), sizeof kTag).flush();
  return text_at(elf, segments, strings + rpath);
}

}  // namespace penstock::worker
