#include "proto/globals/traps.hpp"

#include <sys/auxv.h>
#include <sys/mman.h>
#include <unistd.h>

#include <csignal>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "penstock/detail/fork.hpp"
#include "penstock/detail/mutex.hpp"
#include "proto/globals/capture.hpp"

namespace penstock::proto_globals {
namespace {

struct Trap {
  Range mapping;  // of the client
  std::shared_ptr<const std::string> refusal;
};

struct Traps {
  std::function<void(std::string)> refuse;
  struct sigaction earlier {};
  detail::Mutex mutex;
  std::map<Word, Trap> by_address PENSTOCK_GUARDED_BY(mutex);
  std::set<Word> pages PENSTOCK_GUARDED_BY(mutex);
};

Traps& traps() {
  static auto& all = *new Traps;
  return all;
}

// Returns the refusal of the variable with the nearest address, or an empty text.
std::string refusal_near(Word fault) {
  const detail::MutexLock lock(traps().mutex);
  std::pair<Word, std::string> nearest{~Word{0}, ""};
  for (const auto& [address, trap] : traps().by_address) {
    const Word distance = fault > address ? fault - address : address - fault;
    if (trap.mapping.contains(fault) && distance < nearest.first) nearest = {distance, *trap.refusal};
  }
  return nearest.second;
}

// The signal comes from an instruction of the thread itself, so a trap may be handled with any function.
void handle_fault(int signal, siginfo_t* info, void* context) {
  const Word fault = address_of(info->si_addr);
  if (info->si_code > 0 && may_be_address(fault) && !detail::cluster_stayed_in_parent()) {
    if (const std::string refusal = refusal_near(fault); !refusal.empty()) {
      traps().refuse(refusal);
      while (true) pause();
    }
  }
  const struct sigaction& earlier = traps().earlier;
  if ((earlier.sa_flags & SA_SIGINFO) != 0) return earlier.sa_sigaction(signal, info, context);
  sigaction(signal, &earlier, nullptr);
  if (info->si_code <= 0) raise(signal);  // otherwise the instruction runs again
}

}  // namespace

void on_trap(std::function<void(std::string)> refuse) { traps().refuse = std::move(refuse); }

bool set_traps(const v1::GlobalVariable& variable) {
  constexpr std::size_t kMostPages = 16'384;  // The system limits the mappings of a process.
  if (variable.addresses().empty()) return true;
  const auto refusal = std::make_shared<const std::string>(cannot_be_sent(variable));
  const Word page_size = getauxval(AT_PAGESZ);
  const detail::MutexLock lock(traps().mutex);
  if (traps().by_address.empty()) {
    struct sigaction action {};
    action.sa_sigaction = handle_fault;
    action.sa_flags = SA_SIGINFO | SA_ONSTACK;
    sigaction(SIGSEGV, &action, &traps().earlier);
  }
  for (int i = 0; i + 2 < variable.addresses_size(); i += 3) {
    if (traps().by_address.size() == kMostPages) traps().by_address.erase(traps().by_address.begin());
    traps().by_address[variable.addresses(i)] = {{variable.addresses(i + 1), variable.addresses(i + 2)}, refusal};
    const Word page = variable.addresses(i) & -page_size;
    if (traps().pages.contains(page)) continue;
    void* const reserved =
        mmap(pointer_to(page), page_size, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    const bool is_kept = address_of(reserved) == page && traps().pages.size() < kMostPages;
    if (is_kept) traps().pages.insert(page);
    if (!is_kept && reserved != MAP_FAILED) munmap(reserved, page_size);
    // The system also avoids free addresses, such as those near the stack.
    if (address_of(reserved) != page && try_to_read(page, 1)) return false;
  }
  return true;
}

}  // namespace penstock::proto_globals
