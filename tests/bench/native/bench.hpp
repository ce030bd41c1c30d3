// The work, the checks and the measurements that all systems share.
//
// An element is an array of 64-bit words: a sequence number, a word that describes the work, and a payload. The work
// is a chain of dependent multiplications. Its result has a closed form, so the sink checks every value cheaply.
#pragma once

#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

namespace bench {

using Word = std::uint64_t;
inline constexpr Word kFactor = 6364136223846793005ULL;
inline constexpr int kWorkers = 2;

inline double now(clockid_t clock = CLOCK_MONOTONIC) {
  timespec t{};
  clock_gettime(clock, &t);
  return static_cast<double>(t.tv_sec) + static_cast<double>(t.tv_nsec) * 1e-9;
}

inline void sleep_for(double seconds) { std::this_thread::sleep_for(std::chrono::duration<double>(seconds)); }

[[noreturn]] inline void fail(const char* why) {
  std::fprintf(stderr, "error: %s\n", why);
  std::_Exit(1);
}

[[gnu::noinline]] inline Word spin(Word x, Word steps) {
  for (Word i = 0; i < steps; ++i) {
    x = x * kFactor + 1;
    asm volatile("" : "+r"(x));
  }
  return x;
}

// The first thread of any process that asks becomes the slow worker of this case. It takes the name of an abstract socket.
// A file would not do: Penstock compares the working directory for each element of a function that can open one.
inline bool is_slow_worker(Word id) {
  thread_local Word known = 0;
  thread_local bool slow = false;
  if (known != id) {
    known = id;
    sockaddr_un name{.sun_family = AF_UNIX, .sun_path = {}};
    std::snprintf(name.sun_path + 1, sizeof name.sun_path - 1, "penstock-bench-slow-%u", static_cast<unsigned>(id));
    const int holder = socket(AF_UNIX, SOCK_STREAM, 0);  // It stays open until the process ends.
    if (holder < 0) fail("no socket");
    slow = bind(holder, reinterpret_cast<const sockaddr*>(&name), sizeof name) == 0;
  }
  return slow;
}

// The task. It works in place, and reads and writes the whole payload.
inline void process(Word* element, std::size_t words) {
  const Word steps = element[1] & 0xffffffff, slow_id = element[1] >> 32;
  if (slow_id != 0 && is_slow_worker(slow_id)) spin(0, 9 * steps);
  element[1] = spin(element[0], steps);
  for (std::size_t i = 2; i < words; ++i) element[i] += 1;
}

// spin(x, steps) == x * factor + offset
struct ClosedForm {
  explicit ClosedForm(Word count) : steps(count), offset(spin(0, count)), factor(spin(1, count) - offset) {}
  Word steps, offset, factor;
};

// One argument of a program, such as "name=a10,us=10,seconds=0.3".
struct Case {
  explicit Case(const std::string& text) {
    std::istringstream in(text);
    for (std::string key, value; std::getline(in, key, '=') && std::getline(in, value, ',');) values[key] = value;
  }
  double get(const std::string& key, double otherwise = 0) const {
    const auto found = values.find(key);
    return found == values.end() ? otherwise : std::stod(found->second);
  }
  void report(const char* metric, double value) const {
    std::printf("%s %s %.6g\n", values.at("name").c_str(), metric, value);
    std::fflush(stdout);
  }
  std::map<std::string, std::string> values;
};

// CPU time and context switches of all descendants of the process BENCH_ROOT, or else of this process and its own.
struct Usage {
  double cpu = 0, switches = 0;

  static Usage read() {
    namespace fs = std::filesystem;
    std::multimap<int, int> children;
    for (const auto& entry : fs::directory_iterator("/proc")) {
      const int pid = std::atoi(entry.path().filename().c_str());
      std::string line;
      if (pid == 0 || !std::getline(std::ifstream(entry.path() / "stat"), line)) continue;
      children.emplace(std::atoi(line.c_str() + line.rfind(')') + 4), pid);
    }
    const char* root = std::getenv("BENCH_ROOT");
    std::vector<int> pids{root ? std::atoi(root) : getpid()};
    Usage usage;
    for (std::size_t i = 0; i < pids.size(); ++i) {
      for (auto [child, end] = children.equal_range(pids[i]); child != end; ++child) pids.push_back(child->second);
      if (root && i == 0) continue;
      std::error_code gone;
      for (const auto& thread : fs::directory_iterator("/proc/" + std::to_string(pids[i]) + "/task", gone)) {
        std::ifstream status(thread.path() / "status");
        for (std::string line; std::getline(status, line);)
          if (line.find("ctxt_switches") != std::string::npos) usage.switches += std::atof(&line[line.find(':') + 1]);
      }
      if (clockid_t clock; clock_getcpuclockid(pids[i], &clock) == 0) usage.cpu += now(clock);
    }
    for (int pid : pids)
      if (pid == getpid()) usage.own = now(CLOCK_PROCESS_CPUTIME_ID);
    return usage;
  }
  double own = 0;  // CPU time of this process
};

// The source and the sink of one stream. They may run on two threads.
class Run {
 public:
  Run(const Case& c, double seconds, Word slow_id)
      : us(c.get("us")),
        words(static_cast<std::size_t>(c.get("bytes", 16)) / sizeof(Word)),
        single(c.get("single") != 0),
        rate(c.get("rate")),
        batch(c.get("batch") != 0 ? static_cast<std::size_t>(std::clamp(200 / (us + 1e-9), 1.0, 256.0)) : 1),
        limit(static_cast<std::size_t>(c.get("limit"))),
        usual_(static_cast<Word>(us * c.get("steps"))),
        rare_(usual_.steps * (c.get("skew") != 0 ? 100 : 1)),
        slow_id_(slow_id),
        count_(static_cast<Word>(c.get("count"))),
        clock_mask_(us < 5 && words == 2 && !single && rate == 0 ? 255 : 0),
        stamps_(single || rate != 0 ? kStamps : 0),
        start_(now()),
        end_(start_ + seconds) {}

  const double us;          // work of a task
  const std::size_t words;  // of an element
  const bool single;        // one element in flight
  const double rate;        // elements per second, or 0 for as many as possible
  const std::size_t batch;  // elements that the program puts into one task, about 200 us of work
  const std::size_t limit;  // Penstock's max_in_flight

  // Messages in flight for a peer: all that wait to be put in order, and those at one worker.
  std::size_t window() const {
    return single ? 1 : std::clamp<std::size_t>((std::size_t{2} << 20) / (words * batch * sizeof(Word)), 4, 4096);
  }
  std::size_t credit() const {
    const auto enough =
        static_cast<std::size_t>(std::clamp(10'000 / (us * static_cast<double>(batch) + 1e-9), 2., 512.));
    return std::clamp<std::size_t>(window() / kWorkers, 1, enough);
  }

  bool more() {
    if (count_ != 0) return made < count_;
    if (made != 0 && (made & clock_mask_) < batch && now() >= end_) ended_ = true;
    return !ended_;
  }
  bool is_due() const { return rate == 0 || now() >= due(); }
  void wait_until_due() {
    if (is_due()) return;
    prctl(PR_SET_TIMERSLACK, 1);
    sleep_for(due() - now());
    woke_ = now();
  }

  void make(Word* element) {
    // Latency counts from the time at which the element was due, but without the source's own oversleeping.
    if (!stamps_.empty()) stamps_[made % kStamps] = rate == 0 ? now() : std::max(due(), woke_);
    element[0] = made;
    element[1] = form(made).steps | slow_id_ << 32;
    std::fill(element + 2, element + words, made);
    ++made;
  }

  void check(const Word* element) {
    if (element[0] != checked) fail("wrong order");
    const ClosedForm& expected = form(checked);
    if (element[1] != checked * expected.factor + expected.offset) fail("wrong value");
    Word difference = 0;
    for (std::size_t i = 2; i < words; ++i) difference |= element[i] ^ (checked + 1);
    if (difference != 0) fail("wrong payload");
    if (!stamps_.empty()) latencies.push_back(now() - stamps_[checked % kStamps]);
    ++checked;
  }

  alignas(64) Word made = 0;
  alignas(64) Word checked = 0;
  std::vector<double> latencies;

 private:
  static constexpr std::size_t kStamps = 1 << 16;
  double due() const { return start_ + static_cast<double>(made) / rate; }
  const ClosedForm& form(Word number) const { return number % 100 == 50 ? rare_ : usual_; }

  alignas(64) const ClosedForm usual_, rare_;
  const Word slow_id_, count_, clock_mask_;
  std::vector<double> stamps_;
  const double start_, end_;
  double woke_ = 0;
  bool ended_ = false;
};

// Runs each case after a warm-up. `stream` returns when all results of a Run have been checked.
template <class Stream>
void run_cases(int argc, char** argv, Stream stream) {
  for (int i = 1; i < argc; ++i) {
    const Case c(argv[i]);
    const double seconds = c.get("seconds", 0.3);
    const Word slow_id = c.get("slow") != 0 ? static_cast<Word>(getpid()) * 64 + static_cast<Word>(i) : 0;
    const bool idle = c.get("idle") != 0;
    if (c.get("count") == 0) {
      Run warm_up(c, 0.05, 0);
      stream(warm_up);
    }
    if (idle) sleep_for(0.3);
    const Usage scan = Usage::read(), before = Usage::read();
    const double start = now();
    Run run(c, seconds, slow_id);
    if (idle) {
      sleep_for(seconds);
    } else {
      stream(run);
    }
    const double elapsed = now() - start;
    const Usage after = Usage::read();
    if (run.checked != run.made) fail("lost elements");
    const double units = idle ? elapsed : static_cast<double>(run.made);
    c.report("rate", static_cast<double>(run.made) / elapsed);
    // Reading the usage takes CPU time too.
    c.report("cpu", std::max(0.0, after.cpu - before.cpu - (before.own - scan.own)) * 1e6 / units);
    c.report("own", std::max(0.0, after.own - before.own - (before.own - scan.own)) * 1e6 / units);
    c.report("switches", (after.switches - before.switches) / units);
    if (auto& all = run.latencies; !all.empty()) {
      std::sort(all.begin(), all.end());
      c.report("p50", all[all.size() / 2] * 1e6);
      c.report("p99", all[all.size() * 99 / 100] * 1e6);
    }
  }
}

}  // namespace bench
