// Finds the chain of calls in the copy of a thread's stack, for each sample of a profile. A *module* is the program or
// a shared library.
//
// libdw walks a stack within a *session*, which must know each module that the stack passes through. When a walk meets
// a new module, the unwinder begins a new session and repeats the walk.
//
// Of a waiting thread, only the stack pointer and the program counter are known. If the walk stops early because a
// function needs its frame pointer, search_frame_pointer() guesses that register.
//
// A build without the headers of libdw gets only the stub at the end of this file.
#include "proto/profile/unwinder.hpp"

#if __has_include(<elfutils/libdwfl.h>)
#include <sys/auxv.h>
#include <unistd.h>
#include <unwind.h>

#include <algorithm>
#include <cstring>
#include <map>
#include <string>
#include <unordered_map>
#include <utility>

#include "penstock/detail/tasks/libraries.hpp"
#include "proto/profile/libdw.hpp"
#include "proto/profile/symbols.hpp"

namespace penstock::proto_profile {
namespace {

// A deeper stack loses its outermost calls.
constexpr std::size_t kMostFrames = 256;
constexpr std::size_t kMostRemembered = 100'000;  // addresses whose module is cached

constexpr std::size_t kMostSearchedBytes = 16'384;  // the part of a stack that is searched for a frame pointer
// The most frame pointers that are tried for one stack.
constexpr int kMostGuesses = 8;
constexpr std::uintptr_t kEntryBytes = 64;  // the assumed size of _start

// Returns the address of this thread's outermost call. All threads but the first one have the same outermost frame.
std::uintptr_t outermost_call() {
  std::uintptr_t address = 0;
  const auto note = [](_Unwind_Context* context, void* last) {
    if (const std::uintptr_t next = _Unwind_GetIP(context); next != 0) *static_cast<std::uintptr_t*>(last) = next - 1;
    return _URC_NO_REASON;
  };
  _Unwind_Backtrace(note, &address);
  return address;
}

std::uintptr_t address_of(const Frame& frame) { return frame.module->base + frame.address; }

// Implements Unwinder with libdw, which reads the registers and the memory from the copy through callbacks. It begins a
// new session of libdw whenever the set of modules changes.
class DwarfUnwinder final : public Unwinder {
 public:
  ~DwarfUnwinder() override { dw_.dwfl_end(session_); }

  std::vector<Frame> frames_of(const StackCopy& copy) override {
    forget_unloaded_modules();
    copy_ = &copy;
    const Frame first = frame_at(copy.pc);
    // First walk without a guess for the frame pointer. If that stops early in a waiting thread, try guesses. If the
    // stack is still incomplete, a last frame without a module says so.
    if (unwind(0)) return frames_;
    std::vector<Frame> known = frames_.empty() ? std::vector{first} : frames_;
    if (copy.waits && known.back().module && search_frame_pointer(known)) return frames_;
    if (known.back().module) known.emplace_back();
    return known;
  }

 private:
  using Module = std::shared_ptr<const detail::LoadedModule>;

  // libdw calls visit(), read_word() and set_registers() with a pointer to this object, which they name `same`.
  static DwarfUnwinder& self(void* pointer) { return *static_cast<DwarfUnwinder*>(pointer); }

  // Notes one frame. A caller's address is its return address minus 1, which lies within the call instruction.
  static int visit(Dwfl_Frame* state, void* same) {
    std::vector<Frame>& frames = self(same).frames_;
    Dwarf_Addr pc = 0;
    if (!libdw().dwfl_frame_pc(state, &pc, nullptr)) return DWARF_CB_ABORT;
    Frame frame = self(same).frame_at(frames.empty() ? pc : pc - 1);
    if (!frame.module || self(same).is_outdated_) return DWARF_CB_ABORT;
    frames.push_back(std::move(frame));
    return frames.size() < kMostFrames ? DWARF_CB_OK : DWARF_CB_ABORT;
  }

  static bool read_word(Dwfl*, Dwarf_Addr address, Dwarf_Word* word, void* same) {
    const StackCopy& copy = *self(same).copy_;
    const std::uint64_t offset = address - copy.begin;
    if (offset > copy.size || copy.size - offset < sizeof(*word)) return false;
    std::memcpy(word, &copy.bytes[offset], sizeof(*word));
    return true;
  }

  // Gives libdw the registers at which the walk starts: all of them for a running thread, and for a waiting one only
  // the stack pointer, the program counter and the guessed frame pointer.
  static bool set_registers(Dwfl_Thread* thread, void* same) {
    const StackCopy& copy = *self(same).copy_;
    const unsigned first = copy.waits ? StackCopy::kStackPointer : 0;
    if (const Dwarf_Word guess = self(same).frame_pointer_; guess != 0)
      libdw().dwfl_thread_state_registers(thread, StackCopy::kFramePointer, 1, &guess);
    libdw().dwfl_thread_state_register_pc(thread, copy.pc);
    return libdw().dwfl_thread_state_registers(thread, static_cast<int>(first), copy.waits ? 1 : StackCopy::kRegisters,
                                               &copy.registers[first]);
  }

  // Fills frames_. Returns whether the walk has reached the beginning of the thread.
  bool unwind(Dwarf_Word frame_pointer) {
    frame_pointer_ = frame_pointer;
    do {
      if (std::exchange(is_outdated_, false)) begin_session();
      frames_.clear();
      if (session_ != nullptr) dw_.dwfl_getthread_frames(session_, getpid(), visit, this);
    } while (is_outdated_);
    const std::uintptr_t last = frames_.empty() ? 0 : address_of(frames_.back());
    // The main thread begins in _start, the program's entry point. All other threads begin in the same call.
    return last == outermost_call_ || last - getauxval(AT_ENTRY) < kEntryBytes;
  }

  // Guesses the frame pointer, and returns whether a guess has led to a complete stack. /proc does not tell the frame
  // pointer of a waiting thread. It points to the word before a return address, somewhere above the known frames.
  bool search_frame_pointer(const std::vector<Frame>& known) {
    const Dwarf_Addr lowest = copy_->registers[StackCopy::kStackPointer];
    // `is_above` becomes true when the search has passed the return address of the last known frame.
    bool is_above = known.size() == 1;
    int guesses = 0;
    Dwarf_Word word = 0;
    for (Dwarf_Addr at = lowest; at < lowest + kMostSearchedBytes && read_word(nullptr, at, &word, this);
         at += sizeof(word)) {
      // A word may be a return address if it points into a module, and follows a frame pointer that is aligned to 16.
      if (is_above && at % (2 * sizeof(word)) != 0 && frame_at(word - 1).module) {
        if (unwind(at - sizeof(word))) return true;
        if (++guesses == kMostGuesses) break;
      }
      is_above = is_above || word - 1 == address_of(known.back());
    }
    return false;
  }

  // Finds the module of an address. A module that is new makes the session outdated.
  Frame frame_at(std::uintptr_t address) {
    const auto [entry, is_new] = module_at_.try_emplace(address);
    if (const auto found = is_new ? detail::module_of(reinterpret_cast<const void*>(address)) : std::nullopt) {
      Module& module = modules_[found->base];
      is_outdated_ = is_outdated_ || !module;
      if (!module) module = std::make_shared<const detail::LoadedModule>(*found);
      entry->second = module;
    }
    return {entry->second, entry->second ? address - entry->second->base : 0};
  }

  // Clears the cache of addresses if it is full, or if the loaded libraries have changed. Another library may now have
  // the addresses of one that was unloaded.
  void forget_unloaded_modules() {
    const std::uint64_t generation = detail::library_generation();
    if (std::exchange(generation_, generation) == generation && module_at_.size() < kMostRemembered) return;
    module_at_.clear();
    const auto is_gone = [](const auto& each) {
      const auto found = detail::find_module(each.second->build_id);
      return !found || found->base != each.first;
    };
    if (std::erase_if(modules_, is_gone) > 0) is_outdated_ = true;
  }

  // A session has only the modules that stacks have reached, because each takes a file descriptor.
  void begin_session() {
    dw_.dwfl_end(std::exchange(session_, dw_.dwfl_begin(&files_)));
    if (session_ == nullptr) return;
    for (const auto& [base, module] : modules_) {
      if (base != 0 && base == getauxval(AT_SYSINFO_EHDR)) {  // libdw reads a module of this name from memory
        const std::string name = "[vdso: " + std::to_string(getpid()) + "]";
        dw_.dwfl_report_module(session_, name.c_str(), base, base + reinterpret_cast<const Elf64_Ehdr*>(base)->e_shoff);
      } else if (const int file = Symbols::open(module->path, module->build_id) ? open_regular_file(module->path) : -1;
                 file >= 0) {
        // Symbols::open() has only checked that the file is still the one that was loaded.
        const char* const path = module->path.c_str();
        if (dw_.dwfl_report_elf(session_, path, path, file, base, true) == nullptr) close(file);
      }
    }
    dw_.dwfl_report_end(session_, nullptr, nullptr);
    dw_.dwfl_attach_state(session_, nullptr, getpid(), &threads_, this);
  }

  const Libdw& dw_ = libdw();
  const Dwfl_Callbacks files_{.find_elf = dw_.dwfl_linux_proc_find_elf, .find_debuginfo = [](auto...) { return -1; }};
  const Dwfl_Thread_Callbacks threads_{.next_thread = [](Dwfl*, void*, void**) { return 0; },
                                       .get_thread =
                                           [](Dwfl*, pid_t, void* same, void** of_thread) {
                                             *of_thread = same;
                                             return true;
                                           },
                                       .memory_read = read_word,
                                       .set_initial_registers = set_registers};
  const std::uintptr_t outermost_call_ = outermost_call();
  Dwarf_Word frame_pointer_ = 0;  // a guess, or 0 for none
  Dwfl* session_ = nullptr;
  bool is_outdated_ = false;                  // the session lacks a module, or has one too many
  std::uint64_t generation_ = 0;              // library_generation() at the last check
  std::map<std::uintptr_t, Module> modules_;  // by their base
  std::unordered_map<std::uintptr_t, Module> module_at_;
  const StackCopy* copy_ = nullptr;
  std::vector<Frame> frames_;
};

}  // namespace

std::unique_ptr<Unwinder> Unwinder::make() { return libdw().is_complete ? std::make_unique<DwarfUnwinder>() : nullptr; }

}  // namespace penstock::proto_profile

#else

std::unique_ptr<penstock::proto_profile::Unwinder> penstock::proto_profile::Unwinder::make() { return nullptr; }

#endif
