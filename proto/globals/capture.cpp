#include "proto/globals/capture.hpp"

#include <pthread.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <fstream>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/globals/baseline.hpp"
#include "proto/globals/containers.hpp"
#include "proto/globals/known_calls.hpp"

namespace penstock::proto_globals {
namespace {

using Block = v1::GlobalBlock;
using Part = v1::GlobalBlock::Part;

constexpr Word kLargestValue = Word{1} << 30;
constexpr Word kLargestInitialValue = Baseline::kMostCopied;
constexpr int kDeepestPart = 8;

// Returns whether the name is that of a member of this template, for an arithmetic type.
bool is_for_numbers(std::string_view name, std::string_view of_template) {
  if (!name.starts_with(of_template)) return false;
  name.remove_prefix(of_template.size());
  return KnownCall(name.substr(0, name.find_first_of(",[")))
      .is({"char", "signed char", "unsigned char", "short", "unsigned short", "int", "unsigned int", "long",
           "unsigned long", "long long", "unsigned long long", "float", "double"});
}

// A locked mutex of glibc names a thread of this process as its owner.
bool looks_locked(std::string_view bytes) {
  const auto mutex = number_in<pthread_mutex_t>(bytes, 0).__data;
  return (mutex.__lock == 1 || mutex.__lock == 2) && mutex.__nusers >= 1 && mutex.__owner > 0 && mutex.__kind <= 2 &&
         mutex.__list.__next == nullptr && mutex.__list.__prev == nullptr && mutex.__spins == 0 &&
         mutex.__count == (mutex.__kind == 1 ? mutex.__count : 0) &&
         syscall(SYS_tgkill, getpid(), mutex.__owner, 0) == 0;
}

// Copies one variable with its strings and vectors.
class Copier {
 public:
  Copier(const Variable& variable, const Use& use, Capture& to)
      : variable_(variable), use_(use), to_(to), baseline_(variable.baseline) {
    if (baseline_ != nullptr) changed_roots_ = baseline_->changed_roots();
  }

  void run(bool was_changed) {
    const bool is_same = baseline_ != nullptr && changed_roots_.empty() && baseline_->has_same_bytes(variable_);
    // An incomplete baseline may have missed a change, so the value is sent if that is possible.
    const bool is_initial = is_same && baseline_->is_complete;
    to_.message.set_is_initial(is_same);
    if (is_initial && !was_changed &&
        (variable_.size > kLargestInitialValue || size_of_blocks() > kLargestInitialValue))
      return keep_own();
    if (variable_.size > kLargestValue) return refuse();
    may_follow_pointers_ = !is_same;
    Block& block = *to_.message.mutable_value();
    block.set_bytes(bytes_at(variable_.address, variable_.size));
    to_.trace.add(variable_.address, block.bytes());
    copy_variable(block);
    if (is_same && (has_addresses_ || is_own_in_each_process(was_changed))) return keep_own();
    if (is_same && !block.parts().empty() && !is_initial) to_.message.set_is_initial(false);
    if (total_ > kLargestValue || (use_.is_handle && number_in<int>(block.bytes(), 0) > STDERR_FILENO)) return refuse();
    const bool is_whole = !use_.has_unknown_size || !block.parts().empty() || variable_.size <= kWord;
    if (use_.is_in_static && (has_addresses_ || !is_whole)) return keep_own();
    if (!is_whole) return is_same ? keep_own() : refuse();
  }

 private:
  Word size_of_blocks() const {
    Word size = 0;
    for (const Digest& block : baseline_->blocks) size += block.memory.end - block.memory.begin;
    return size;
  }

  // A function's flag tells what that process has found or done, such as the features of its CPU.
  bool is_own_in_each_process(bool was_changed) const {
    return use_.is_handle || baseline_->is_descriptor || (!variable_.module.is_main && !was_changed) ||
           (variable_.guard != 0 && variable_.size == 1);
  }

  // Leaves the variable as each process has initialised it.
  void keep_own() {
    to_ = {};
    to_.message.set_is_initial(true);
    if (variable_.size > Baseline::kMostCopied) return to_.trace.add(baseline_->digest);
    Word at = 0;
    for (const Range log : baseline_->logs) {
      to_.trace.add(variable_.address + at, bytes_at(variable_.address + at, log.begin - at));
      at = log.end;
    }
    to_.trace.add(variable_.address + at, bytes_at(variable_.address + at, variable_.size - at));
    for (const Digest& block : baseline_->blocks) to_.trace.add(block);
  }

  void refuse() {
    to_.message.clear_value();
    to_.is_refused = true;
  }

  // Only an object with a destructor can own a string or a vector.
  bool may_own() {
    if (!destructor_) destructor_ = destructor_of(variable_);
    return destructor_->has_value();
  }
  std::string_view type() { return may_own() ? std::string_view(**destructor_) : ""; }

  // Adds the part at this offset. Returns false if its block cannot be copied.
  bool add_part(Block& to, Word at, const Owner& found, int depth, bool has_only_numbers) {
    Part part;
    part.set_offset(at);
    part.set_kind(found.kind);
    std::string& bytes = *to.mutable_bytes();
    if (found.kind != Part::SHORT_STRING) {
      total_ += found.used;
      std::optional<std::string> content =
          total_ <= kLargestValue ? try_to_read(found.address, found.used) : std::nullopt;
      if (!content || (found.kind == Part::STRING && content->back() != '\0') || !seen_.insert(found.address).second)
        return false;
      to_.trace.add(found.address, *content);
      Block& block = *part.mutable_block();
      block.set_bytes(*std::move(content));
      block.set_capacity(found.capacity);
      block.set_is_aligned(found.kind != Part::STRING && found.address % 32 == 0 && has_plain_allocator_);
      if (found.kind != Part::STRING && !has_only_numbers) copy_block(block, found.address, depth + 1);
    }
    // Neither addresses nor the unused end of a string are sent.
    const bool is_string = found.kind == Part::STRING || found.kind == Part::SHORT_STRING;
    const std::array<Word, 5> bits{0, 0, number_in(bytes, at + 2 * kWord) - found.address,
                                   number_in<unsigned>(bytes, at + 3 * kWord), 0};
    std::fill_n(&bytes[at], is_string ? kWord : size_of(found.kind), '\0');
    if (found.kind == Part::BITS) std::memcpy(&bytes[at], bits.data(), sizeof bits);
    const Word used = found.kind == Part::SHORT_STRING ? 2 * kWord + found.used : 3 * kWord;
    if (is_string) std::fill_n(&bytes[at + used], sizeof(std::string) - used, '\0');
    to_.message.set_has_vector(to_.message.has_vector() || found.kind == Part::VECTOR || found.kind == Part::BITS);
    to_.message.set_has_pointer(to_.message.has_pointer() || found.kind == Part::POINTER);
    *to.add_parts() = std::move(part);
    return true;
  }

  // Returns the mapping if the word is an address that means nothing in another process.
  std::optional<Range> mapping_of(Word word) {
    if (const Module* const module = module_at(word); module != nullptr && module->is_fixed()) {
      to_.targets.push_back(word);
      return std::nullopt;
    }
    if (!mappings_) mappings_ = read_mappings();
    const auto found = mappings_->lower_bound(word);
    if (found == mappings_->end() || found->second.begin > word) return std::nullopt;
    has_addresses_ = true;
    return found->second;
  }

  void add_address(Word word, Range mapping) {
    constexpr int kMostAddresses = 3 * 4096;
    constexpr Word kLeastPage = 4096;
    if (to_.message.addresses_size() >= kMostAddresses || !pages_.insert(word / kLeastPage).second) return;
    for (const Word number : {word, mapping.begin, mapping.end}) to_.message.add_addresses(number);
  }

  void copy_block(Block& block, Word address, int depth) {
    const std::string_view bytes = block.bytes();
    for (Word at = -address % kWord; at + kWord <= bytes.size(); at += kWord) {
      const Word word = number_in(bytes, at);
      if (!may_be_address(word)) continue;
      const std::optional<Owner> found =
          depth < kDeepestPart ? find_owner(bytes.substr(at), address + at) : std::nullopt;
      if (found && add_part(block, at, *found, depth, false)) {
        at += size_of(found->kind) - kWord;
      } else if (const std::optional<Range> mapping = mapping_of(word)) {
        add_address(word, *mapping);
      }
    }
  }

  // Returns the size of the string, vector or pointer that it has added, or 0.
  Word add_own_part(Block& block, Word at) {
    const std::string_view bytes = std::string_view(block.bytes()).substr(at);
    const Word word = number_in(bytes, 0);
    const bool is_string = type().starts_with("std::__cxx11::basic_string<char,");
    const bool has_only_numbers = is_for_numbers(type(), "std::vector<") || is_for_numbers(type(), "std::unique_ptr<");
    std::optional<Owner> found;
    if (type().starts_with("std::vector<bool,") || type().starts_with("std::_Bvector_base<")) {
      if (at == 0) found = owner_of_bits(bytes);
    } else if (may_own())
      found = find_owner(bytes, variable_.address + at, at == 0 && (is_string || has_only_numbers));
    const bool is_pointer =
        use_.pointers.contains(at) || (type().starts_with("std::unique_ptr<") && variable_.size == kWord);
    // The nodes of a container point to each other, so one of them alone is of no use.
    if (!found && is_pointer && may_follow_pointers_ && (!may_own() || variable_.size == kWord)) {
      const Word size = size_of_block(word);
      if (size != 0 && count_pointers(variable_, {word, word + size + 1}) == 1)
        found = {Part::POINTER, word, size, size};
    }
    if (!found || !add_part(block, at, *found, 0, has_only_numbers || found->kind == Part::BITS)) return 0;
    if (found->kind != Part::SHORT_STRING) to_.blocks.push_back({word, word + found->capacity + 1});
    return size_of(found->kind);
  }

  // Returns the size of the lock or log at this offset, or 0.
  Word size_of_own_member(std::string_view bytes, Word at) {
    if (const auto lock = use_.locks.find(at); lock != use_.locks.end())
      return std::min(lock->second, bytes.size() - at);
    if (baseline_ != nullptr && std::ranges::count(baseline_->logs, at, &Range::begin) > 0) return sizeof(std::filebuf);
    to_.looks_locked |= use_.may_have_mutex && number_in<unsigned>(bytes, at) - 1 < 2 && looks_locked(bytes.substr(at));
    return 0;
  }

  // The worker keeps its own bytes for locks and logs. It also keeps each address that is still that of the baseline, such as a
  // table of virtual functions, unless a block on the heap has changed. It then keeps the other unchanged words too.
  void copy_variable(Block& block) {
    const std::string_view bytes = block.bytes();
    const std::string_view first = baseline_ != nullptr ? std::string_view(baseline_->bytes) : "";
    std::vector<Range> kept;
    std::vector<Range> unchanged;
    std::vector<std::pair<Word, Range>> addresses;  // with their offsets
    for (Word at = -variable_.address % kWord, size = 0; at + kWord <= bytes.size(); at += std::max(size, kWord)) {
      const Word word = number_in(bytes, at);
      if ((size = size_of_own_member(bytes, at)) > 0) {
        kept.push_back({at, at + size});
      } else if (may_be_address(word) && (size = add_own_part(block, at)) > 0) {
        changed_roots_.erase(changed_roots_.lower_bound(at), changed_roots_.lower_bound(at + size));
      } else {
        if (at < first.size() && word == number_in(first, at)) unchanged.push_back({at, at + kWord});
        if (const auto mapping = may_be_address(word) ? mapping_of(word) : std::nullopt)
          addresses.emplace_back(at, *mapping);
      }
    }
    std::set<Word> trapped;
    for (const auto& [at, mapping] : addresses) {
      const Word word = number_in(bytes, at);
      if (word == number_in(first, at) && (changed_roots_.empty() || variable_.module.whole.contains(word))) continue;
      trapped.insert(at);
      add_address(word, mapping);
    }
    if (trapped.size() < addresses.size()) {
      std::ranges::copy_if(unchanged, std::back_inserter(kept),
                           [&](Range word) { return !trapped.contains(word.begin); });
    }
    std::ranges::sort(kept, {}, &Range::begin);
    for (const Range range : kept) {
      std::fill(&(*block.mutable_bytes())[range.begin], &(*block.mutable_bytes())[range.end], '\0');
      block.add_kept(range.begin);
      block.add_kept(range.end);
    }
    if (baseline_ == nullptr || !trapped.empty()) return;
    // The blocks of the kept addresses must stay as they are, too.
    for (const Digest& each : baseline_->blocks) {
      if (std::ranges::binary_search(kept, each.root, {}, &Range::begin)) to_.trace.add(each);
    }
  }

  const Variable& variable_;
  const Use& use_;
  Capture& to_;
  const Baseline* const baseline_;
  const bool has_plain_allocator_ = has_plain_allocator();
  std::set<Word> changed_roots_;
  std::optional<std::optional<std::string>> destructor_;
  std::optional<std::map<Word, Range>> mappings_;
  std::set<Word> seen_;   // blocks
  std::set<Word> pages_;  // of the addresses in the message
  Word total_ = 0;
  bool may_follow_pointers_ = false;
  bool has_addresses_ = false;
};

}  // namespace

std::size_t count_pointers(const Variable& variable, Range block) {
  std::size_t count = 0;
  for (Word at = -variable.address % kWord; at + kWord <= variable.size; at += kWord) {
    if (block.contains(number_at(variable.address + at))) ++count;
  }
  return count;
}

Capture capture(const Variable& variable, const Use& use, bool was_changed) {
  Capture captured;
  // The guard comes first, so that a construction at the same time is noticed later.
  const std::string guard = bytes_at(variable.guard, variable.guard != 0 ? 1 : 0);
  const bool is_constructed = guard.empty() || guard[0] != '\0';
  // Another thread may hold a mutex in the variable for a moment.
  constexpr int kMostAttempts = 200;
  for (int attempt = 1; is_constructed; ++attempt) {
    Copier(variable, use, captured = {}).run(was_changed);
    if (!captured.looks_locked || attempt == kMostAttempts) break;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  if (!is_constructed) captured.trace.add(variable.guard, guard);
  v1::GlobalVariable& message = captured.message;
  message.set_is_initial(message.is_initial() || !is_constructed);
  message.set_module(variable.module.id);
  message.set_offset(variable.address - variable.module.loaded.base);
  message.set_size(variable.size);
  message.set_name(variable.label());
  message.set_is_in_static(use.is_in_static);
  const std::optional<std::string> destructor =
      variable.size >= sizeof(std::vector<char>) ? destructor_of(variable) : std::nullopt;
  const std::string type = destructor.value_or("");
  message.set_has_destructor(destructor.has_value());
  if (type.starts_with("std::__cxx11::basic_string<char,")) message.set_type(v1::GlobalVariable::STRING);
  if (is_for_numbers(type, "std::vector<")) message.set_type(v1::GlobalVariable::VECTOR_OF_NUMBERS);
  if (use.is_handle || (type.starts_with("std::basic_") && type.find("fstream<") != std::string::npos))
    message.set_type(v1::GlobalVariable::STREAM);
  if (captured.is_refused) message.set_refusal(cannot_be_sent(message));
  if (captured.looks_locked) {
    message.set_refusal(absl::StrCat("it uses the global variable '", message.name(),
                                     "', which seems to contain a locked mutex. Unlock that before you submit the "
                                     "task, or pass the value as an argument"));
  }
  return captured;
}

std::string line_of_set_up(const std::string& name) {
  // A function's static variable can be named only through that function.
  const std::size_t end_of_function = name.rfind(")::");
  const std::string value = end_of_function != std::string::npos ? name.substr(0, end_of_function + 1) : name;
  return absl::StrCat("client.set_up([](const auto& given) { ", value, " = given; }, ", value, ");");
}

std::string cannot_be_sent(const v1::GlobalVariable& variable) {
  const std::string& name = variable.name();
  const std::string beginning =
      absl::StrCat("it uses the global variable '", name, "', which the program has changed after ");
  if (variable.outdates_set_up() && variable.is_initial()) {
    return absl::StrCat("the program has cleared the global variable '", name,
                        "' after set_up() has sent it, and any task might find the old entries. Send it again:\n    ",
                        line_of_set_up(name));
  }
  if (variable.outdates_set_up()) {
    return absl::StrCat(
        beginning, "set_up() has sent it. Send it again after each change:\n    ", line_of_set_up(name),
        "\nIf it is only a cache, do not send it, but let a function of set_up() without arguments clear it. "
        "Tasks then do not notice your program's changes of it");
  }
  if (name.find("+0x") != std::string::npos) {
    return beginning +
           "init(). The program is stripped, so the size of that variable is unknown. Do not strip the program, or "
           "pass the value as an argument of the task";
  }
  if (variable.type() == v1::GlobalVariable::STREAM) {
    return beginning +
           "init(). An open file cannot be sent. If the task writes to it, return the values, and write them in "
           "main(). Otherwise open it in each worker: client.set_up(open_the_file, path);";
  }
  if (variable.has_destructor()) {
    return absl::StrCat(
        beginning,
        "init(). It is not made of numbers, strings and vectors alone, so send it before the first task:\n    ",
        line_of_set_up(name),
        "\nIf it cannot be copied, let a function build it in each worker: client.set_up(function, arguments...);");
  }
  return absl::StrCat(
      beginning,
      "init(). It has a pointer, which means nothing in another process. Move the code that sets it into a function, "
      "and call that in each worker too:\n    client.set_up(function, arguments...);");
}

}  // namespace penstock::proto_globals
