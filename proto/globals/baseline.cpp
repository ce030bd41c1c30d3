#include "proto/globals/baseline.hpp"

#include <cxxabi.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <optional>

#include "proto/globals/containers.hpp"
#include "runtime/tasks/extension.hpp"

namespace penstock::proto_globals {
namespace {

// Lists the streams of fopen(), on which std::ofstream is built too.
std::vector<FILE*> open_streams() {
  std::vector<FILE*> streams;
  const Word list = address_of(dlsym(RTLD_DEFAULT, "_IO_list_all"));
  for (auto link = try_to_read(list, kWord); link && number_in(*link, 0) != 0;) {
    streams.push_back(static_cast<FILE*>(pointer_to(number_in(*link, 0))));
    link = try_to_read(address_of(&streams.back()->_chain), kWord);
  }
  return streams;
}

bool is_stream(std::string_view block) {
  constexpr unsigned kMagicOfGlibc = 0xFBAD;
  return block.size() >= sizeof(FILE) && number_in<std::uint32_t>(block, 0) >> 16 == kMagicOfGlibc;
}

bool is_open_file_buffer(Word address, std::string_view bytes) {
  static const Word table = [] {
    const std::filebuf any;
    return number_at(address_of(&any));
  }();
  return bytes.size() >= sizeof(std::filebuf) && number_in(bytes, 0) == table &&
         static_cast<const std::filebuf*>(pointer_to(address))->is_open();
}

// Returns the size of the counts at the beginning of a std::shared_ptr's block, or 0 for another block. They change with each
// copy of the pointer, and are no part of its value.
Word size_of_shared_counts(std::string_view block) {
  const Word table = number_in(block, 0);
  if (!may_be_address(table) || module_at(table) == nullptr) return 0;
  const auto word_at = [](Word address) { return number_in(try_to_read(address, kWord).value_or(""), 0); };
  const Word name_of_type = word_at(word_at(table - kWord) + kWord);
  return try_to_read(name_of_type, 2 * kWord).value_or("").find("_Sp_counted") != std::string::npos ? 2 * kWord : 0;
}

// Finds the blocks that belong to a variable. Unused bytes on the heap have old pointers to unrelated blocks, which would make a
// constant look changed. So below the first level it follows only strings, vectors, and the links between the nodes of a container.
class BlockFinder {
 public:
  explicit BlockFinder(Baseline& to) : to_(to) {}

  // `pointer` are the bytes of the variable from the offset `root` on.
  void add(std::string_view pointer, Word address, Word root) {
    constexpr std::size_t kMostBlocks = 20'000;
    constexpr Word kMostSearched = Word{1} << 20;
    const Word first = number_in(pointer, 0);
    std::vector<Range> open{elements_of(pointer, address).value_or(Range{first, first + size_of_block(first)})};
    while (!open.empty()) {
      const Range block = open.back();
      open.pop_back();
      if (!seen_.insert(block.begin).second) continue;
      const std::string bytes = try_to_read(block.begin, std::min(block.end - block.begin, kMostSearched)).value_or("");
      if (bytes.empty() || is_stream(bytes)) continue;
      if (to_.blocks.size() == kMostBlocks) return void(to_.is_complete = false);
      to_.blocks.push_back(
          Digest::of({std::min(block.begin + size_of_shared_counts(bytes), block.end), block.end}, root));
      for (Word at = 0; at < bytes.size(); at += kWord) {
        const Word word = number_in(bytes, at);
        if (!may_be_address(word)) continue;
        const std::optional<Range> elements = elements_of(std::string_view(bytes).substr(at), block.begin + at);
        if (elements || is_next_node(word, block, at))
          open.push_back(elements.value_or(Range{word, word + size_of_block(word)}));
      }
    }
  }

 private:
  static std::optional<Range> elements_of(std::string_view bytes, Word address) {
    const std::optional<Owner> owner = find_owner(bytes, address);
    return owner ? std::optional(Range{owner->address, owner->address + owner->used}) : std::nullopt;
  }

  // The nodes of a hash table begin with their link. Those of a tree or a list point back with their second word.
  static bool is_next_node(Word target, Range block, Word at) {
    const Word size = size_of_block(target);
    if (size == 0) return false;
    const bool has_same_size = size / 32 == (block.end - block.begin) / 32;
    return (at == 0 && has_same_size) || block.contains(number_in(try_to_read(target, 2 * kWord).value_or(""), kWord));
  }

  Baseline& to_;
  std::set<Word> seen_;
};

std::string& emptied_file() {
  static auto& path = *new std::string;
  return path;
}

// The baseline is never freed, because other threads read it without a lock.
void renew_baseline(const Variable& variable, bool is_at_start) {
  auto* const baseline = new Baseline(Baseline::of(variable));
  baseline->is_complete = baseline->is_complete && is_at_start;
  variable.baseline = baseline;
}

void renew_baselines(Module& module, bool is_at_start) {
  constexpr Word kMostOfStripped = Word{1} << 20;
  if (module.is_stripped())
    module.first_data = bytes_at(module.data.begin, std::min(module.data.end - module.data.begin, kMostOfStripped));
  for (const Variable& variable : module.variables()) {
    if (variable.is_constructed()) renew_baseline(variable, is_at_start);
  }
}

// An extension never calls init(). The linker puts this initialiser after those of its own sources.
[[gnu::constructor]] void note_start_of_extension() {
  if (detail::is_in_extension()) take_baselines(/*is_at_start=*/true);
}

constinit std::atomic<bool> has_seen_construction{false};

void note_construction(Word guard) {
  has_seen_construction.store(true, std::memory_order_relaxed);
  const Module* const module = module_at(guard);
  if (module == nullptr) return;
  const int earlier_error = errno;
  if (const Variable* const variable = module->variable_with_guard(guard)) renew_baseline(*variable, true);
  if (const auto observer = on_construction.load()) observer(guard);
  errno = earlier_error;
}

}  // namespace

constinit std::atomic<void (*)(Word guard)> on_construction{nullptr};

Baseline Baseline::of(const Variable& variable) {
  Baseline baseline;
  if (variable.size > kMostCopied) {
    baseline.digest = Digest::of(variable.range(), 0, variable.module.zeroed.contains(variable.address));
    return baseline;
  }
  baseline.bytes = bytes_at(variable.address, variable.size);
  const int number = number_in<int>(baseline.bytes, 0);
  baseline.is_descriptor = variable.size == sizeof(int) && number > STDERR_FILENO && fcntl(number, F_GETFD) >= 0;
  BlockFinder finder(baseline);
  for (Word at = -variable.address % kWord; at < variable.size; at += kWord) {
    const Word word = number_in(baseline.bytes, at);
    if (!may_be_address(word)) continue;
    if (is_open_file_buffer(variable.address + at, std::string_view(baseline.bytes).substr(at))) {
      baseline.logs.push_back({at, at + sizeof(std::filebuf)});
      at += sizeof(std::filebuf) - kWord;
    } else if (!variable.module.whole.contains(word)) {
      finder.add(std::string_view(baseline.bytes).substr(at), variable.address + at, at);
    }
  }
  return baseline;
}

const Baseline* Baseline::of_piece(const Variable& piece) {
  const std::string& data = piece.module.first_data;
  auto* const baseline =
      new Baseline{.bytes = data.substr(std::min(piece.address - piece.module.data.begin, data.size()), piece.size),
                   .is_complete = false};
  baseline->bytes.resize(piece.size);
  return baseline;
}

bool Baseline::has_same_bytes(const Variable& variable) const {
  if (variable.size > kMostCopied) return digest.is_current();
  Word at = 0;
  for (const Range log : logs) {
    if (!has_bytes(variable.address + at, std::string_view(bytes).substr(at, log.begin - at))) return false;
    at = log.end;
  }
  return has_bytes(variable.address + at, std::string_view(bytes).substr(at));
}

std::set<Word> Baseline::changed_roots() const {
  std::set<Word> roots;
  for (const Digest& block : blocks) {
    if (!roots.contains(block.root) && !block.is_current()) roots.insert(block.root);
  }
  return roots;
}

void take_baselines(bool is_at_start) {
  for (Module* const module : update_modules()) renew_baselines(*module, is_at_start);
}

void note_start_of_program() {
  emptied_file() = find_emptied_file();
  update_modules();
  for (Module* module = first_module(); module != nullptr; module = module->next) renew_baselines(*module, true);
}

// Penstock has constructed static variables of its own before anyone asks.
bool notices_constructions() { return has_seen_construction.load(std::memory_order_relaxed); }

std::string find_emptied_file() {
  for (FILE* const stream : open_streams()) {
    const int file = fileno(stream);
    const int flags = fcntl(file, F_GETFL);
    struct stat status {};
    if (file <= STDERR_FILENO || fstat(file, &status) != 0 || !S_ISREG(status.st_mode) || status.st_nlink == 0)
      continue;
    const int mode = flags & (O_ACCMODE | O_APPEND);
    std::error_code unknown;
    std::string path = std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(file), unknown);
    const bool is_of_this_process = path.find(std::to_string(getpid()), path.rfind('/')) != std::string::npos;
    if ((mode == O_WRONLY || (mode == O_RDWR && status.st_size == 0)) && !is_of_this_process) return path;
  }
  return "";
}

const std::string& file_emptied_before_start() { return emptied_file(); }

}  // namespace penstock::proto_globals

// Compiled code calls this function when it has constructed a function's static variable. This definition takes the place of
// that in the shared libstdc++, and then calls it. A static libstdc++ wins instead, and such variables have no baseline.
// NOLINTNEXTLINE: the ABI has chosen this name
extern "C" [[gnu::weak, gnu::visibility("default")]] void __cxxabiv1::__cxa_guard_release(__guard* guard) noexcept {
  using Release = void (*)(__guard*);
  static constinit std::atomic<Release> original{nullptr};
  if (original == nullptr) original = reinterpret_cast<Release>(dlsym(RTLD_NEXT, "__cxa_guard_release"));
  penstock::proto_globals::note_construction(penstock::proto_globals::address_of(guard));
  original.load()(guard);
}
