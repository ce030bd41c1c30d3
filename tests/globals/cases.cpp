#include "cases.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <memory>
#include <mutex>
#include <numeric>
#include <random>
#include <regex>
#include <thread>
#include <unordered_map>
#include <utility>
#include <vector>

// The variables are visible to other files, so that no compiler can remove them.
namespace settings {

double rate = 0;
char grade = 'a';
int table[100];
double grid[600][600];
struct Plain {
  short low = 1;
  double high = 2;
} plain;
std::string title = "none";
std::vector<int> weights(4);
std::vector<std::vector<std::string>> words;
std::string names[3];
std::vector<float> samples;
std::vector<bool> sieve;
double slope = 0;
double intercept = 0;
struct Mixed {
  virtual ~Mixed() = default;
  virtual long offset() const { return table[0]; }
  const char* unit = "m";
  std::map<int, int> empty;
  std::map<int, int> fixed{{1, 10}, {2, 20}};
  std::mutex mutex;
  std::string path;
  int count = 0;
  const char* unused = nullptr;
} mixed;
Mixed* base = &mixed;
int* numbers = nullptr;
std::unique_ptr<long> boxed;
const int from_environment = std::getenv("PENSTOCK_ROLE") == nullptr ? 7 : 0;

struct Options {
  std::string name = "default";
  int factor = 1;
};
Options& options() {
  static Options all;
  return all;
}
double doubled_rate() {
  static const double first = 2 * rate;
  return first;
}

// These numbers have the values of addresses.
std::uintptr_t lone_number;
std::array<std::uintptr_t, 4> like_a_vector;
std::vector<std::uintptr_t> like_vectors;
std::vector<char> victim(40);

std::map<std::string, double> prices;
std::map<int, long> filled{{1, 1}, {2, 2}, {3, 3}, {4, 4}, {5, 5}, {6, 6}, {7, 7}};
std::unordered_map<int, int> hashed;
long (*operation)(long) = nullptr;
std::function<long(long)> callback;
const char* path = nullptr;
int descriptor = -1;
int* first = new int[3]();
int* last = first + 3;
Plain other_plain;
Plain* current = &plain;
std::map<int, long>& registry() {
  static std::map<int, long> all;
  return all;
}

std::atomic<long> calls;
long plain_calls = 0;
std::mutex mutex;
std::ofstream log("log.txt", std::ios::app);
FILE* c_log = std::fopen("c_log.txt", "a");
const char* program = nullptr;
int* squares = nullptr;
bool is_ready = false;
std::vector<int> cubes;
std::once_flag once;
std::vector<int> primes;

std::mt19937 twister(42);
std::mt19937_64 own_twister{std::random_device()()};
std::default_random_engine small_engine;
std::uint64_t shifted = 88172645463325252U;

}  // namespace settings

namespace {

using namespace settings;

void nothing(int) {}
long twice(long input) { return 2 * input; }
long address_of(const void* pointer) { return static_cast<long>(reinterpret_cast<std::uintptr_t>(pointer)); }

void fill_prices(int round) { prices = {{"a", round}, {"b", 2}}; }
void fill_registry(int round) { registry()[1] = round + 5; }
void choose_operation(int) { operation = twice; }
void open_descriptor(int) { descriptor = open("/dev/zero", O_RDONLY); }

long with_tables(long input) {
  static const std::map<std::string, int> kNumerals{{"one", 1}, {"two", 2}, {"three", 3}};
  static const std::regex kDigits("[0-9]+");
  static std::unordered_map<long, long> cache{{0, 0}};
  return kNumerals.at("two") * input + (std::regex_match("12", kDigits) ? 1 : 0) + cache.at(0);
}

long with_lazy_values(long input) {
  if (squares == nullptr) {
    squares = new int[10];
    for (int i = 0; i < 10; ++i) squares[i] = i * i;
  }
  if (!is_ready) {
    for (int i = 0; i < 10; ++i) cubes.push_back(i * i * i);
    is_ready = true;
  }
  std::call_once(once, [] { primes = {2, 3, 5, 7}; });
  return squares[input] + cubes.back() + static_cast<long>(cubes.size() + primes.size());
}

long with_bookkeeping(long input) {
  ++calls;
  const std::lock_guard lock(mutex);
  ++plain_calls;
  if (input < 0) std::fprintf(stderr, "%s: a negative number\n", program);
  return input;
}

long with_logs(long input) {
  settings::log << input << std::endl;
  std::fprintf(c_log, "%ld\n", input);
  return settings::log.good() ? input : -1;
}

// It restarts with a negative seed, as the generators of Numerical Recipes do.
[[gnu::noinline]] long draw(long* seed) {
  static long state = 0;
  if (*seed <= 0 || state == 0) state = 1 - std::exchange(*seed, 1);
  return state = state * 16807 % 2147483647;
}

long with_a_cache_of_doubles(long input) {
  static double last_value = 0;
  const double value = 1e9 / static_cast<double>(input * 7919 + 1);
  if (value != last_value) last_value = value;
  return std::lround(last_value);
}

// The cases that draw numbers return 0, because only a refusal or its absence matters.
long drawn(std::uint64_t number) { return number == 1 ? 1 : 0; }

}  // namespace

const std::map<std::string, Case>& cases() {
  static const std::map<std::string, Case> kAll{
      {"number",
       {[](int round) { rate = round % 2 * 0.25, grade = static_cast<char>('a' + round); },
        [](long input) { return std::lround(100 * rate) + grade + input; }}},
      {"array", {[](int round) { table[round + 2] = round + 1; }, [](long input) -> long { return table[input + 1]; }}},
      {"large_array",
       {[](int round) { grid[599][round] = 1 + round; }, [](long input) { return std::lround(grid[599][input]); }}},
      {"struct", {[](int round) { plain.high = round; }, [](long) { return plain.low + std::lround(plain.high); }}},
      {"string",
       {[](int round) { title = std::string(static_cast<std::size_t>(round) * 12, 'x'); },
        [](long) { return static_cast<long>(std::hash<std::string>()(title)); }}},
      {"vector",
       {[](int round) { weights[3] = round, weights.resize(4 + static_cast<std::size_t>(round) / 2 * 50, 1); },
        [](long) { return std::accumulate(weights.begin(), weights.end(), 0L); }}},
      {"large_vector",
       {[](int round) { samples.resize(1'000'000), samples[500'000] = static_cast<float>(round); },
        [](long) { return std::lround(samples.at(500'000)); }}},
      {"bits",
       {[](int round) { sieve.resize(62 + static_cast<std::size_t>(round) * 2, true), sieve[1] = false; },
        [](long) { return std::count(sieve.begin(), sieve.end(), true); }}},
      {"neighbours",
       {[](int round) { slope = round + 1, intercept = 2 * round + 1; },
        [](long input) { return std::lround(slope * static_cast<double>(input) + intercept); }}},
      {"nested",
       {[](int round) {
          words.push_back({"short", std::string(40 + static_cast<std::size_t>(round), 'y')});
        },
        [](long) { return static_cast<long>(words.back().at(1).size()) + words.front().at(0).at(1); }}},
      {"array_of_strings",
       {[](int round) { names[round] = std::string(5 + static_cast<std::size_t>(round) * 10, 'z'); },
        [](long input) -> long { return names[input % 3].empty() ? 0 : names[input % 3].back(); }}},
      {"mixed_struct",
       {[](int round) {
          mixed.path += "a/long/path", mixed.count = table[0] = round, mixed.unused = std::getenv("PATH");
        },
        [](long) {
          const std::lock_guard lock(mixed.mutex);
          return mixed.path.back() + mixed.count + mixed.fixed.at(2) + mixed.unit[0] + base->offset() +
                 std::distance(mixed.empty.begin(), mixed.empty.end());
        }}},
      {"pointer",
       {[](int round) {
          delete[] numbers, numbers = new int[4]{1, 2, 3, round};
        },
        [](long input) -> long { return numbers[input]; }}},
      {"unique_pointer", {[](int round) { boxed = std::make_unique<long>(round); }, [](long) { return *boxed; }}},
      {"environment", {nothing, [](long) -> long { return from_environment; }}},
      {"singleton",
       {[](int round) { options().factor = round + 5; },
        [](long input) { return input * options().factor + options().name.at(0); }}},
      {"first_value",
       {[](int round) { rate = round + 1, doubled_rate(); }, [](long) { return std::lround(doubled_rate()); }}},
      {"library",
       {[](int round) { factor_of_library = round + 2, set_offset_of_library(round); },
        [](long input) { return apply_library(input); }}},
      {"other_thread",
       {[](int round) { rate = round + 1; },
        [](long result) {
          std::thread([&] { result += std::lround(rate); }).join();
          return result;
        }}},
      {"like_addresses",
       {[](int) {
          lone_number = address_of(victim.data());
          like_a_vector = {lone_number, lone_number + 40, lone_number + 40,
                           static_cast<std::uintptr_t>(address_of(&rate))};
        },
        [](long input) { return static_cast<long>(lone_number ^ (like_a_vector.at(input) << 1)); }}},
      {"vector_like_addresses",
       {[](int) {
          const std::uintptr_t first = address_of(victim.data());
          like_vectors = {first, first + 40, first + 40, first};
        },
        [](long input) { return static_cast<long>(like_vectors.at(input)); }}},

      {"constant_tables", {[](int) { with_tables(1); }, with_tables}},
      {"lazy_values", {[](int) { with_lazy_values(1); }, with_lazy_values}},
      {"bookkeeping", {[](int) { with_bookkeeping(1); }, with_bookkeeping}},
      {"unused_pointer", {[](int) { program = std::getenv("PATH"); }, with_bookkeeping}},
      {"logs", {[](int) { with_logs(1); }, with_logs}},
      {"seeded_twister", {nothing, [](long input) { return twister.seed(input), static_cast<long>(twister()); }}},
      {"seeded_small_engine",
       {nothing, [](long input) { return small_engine.seed(input * 977), static_cast<long>(small_engine()); }}},
      {"restarted_generator",
       {nothing,
        [](long input) {
          long seed = -1 - input * 1000;
          draw(&seed);
          return draw(&seed);
        }}},
      {"cache_of_doubles", {nothing, with_a_cache_of_doubles}},
      {"own_twister", {nothing, [](long) { return drawn(own_twister()); }}},
      {"own_static_twister",
       {nothing,
        [](long) {
          static std::mt19937 engine{std::random_device()()};
          return drawn(engine());
        }}},

      {"map", {fill_prices, [](long) { return std::lround(prices["a"]); }, fill_prices}},
      {"inner_node", {[](int round) { filled[7] = round + 10; }, [](long) { return filled.at(7); }}},
      {"hash_table", {[](int round) { hashed[1] = round + 1; }, [](long) -> long { return hashed[1]; }}},
      {"static_map", {fill_registry, [](long) { return registry()[1]; }, fill_registry}},
      {"function", {choose_operation, [](long input) { return operation(input); }, choose_operation}},
      {"callback", {[](int) { callback = twice; }, [](long input) { return callback(input); }}},
      {"path", {[](int) { path = std::getenv("CASE_FILE"); }, [](long) -> long { return std::ifstream(path).get(); }}},
      {"two_pointers", {[](int) { first[0] = 1; }, [](long) { return *first + (last - first); }}},
      {"chosen_struct",
       {[](int round) { other_plain.low = 5, current = round == 0 ? &plain : &other_plain; },
        [](long) -> long { return current->low; }}},
      {"descriptor",
       {open_descriptor, [](long input) -> long { return read(descriptor, &input, 1); }, open_descriptor}},
      {"twister", {nothing, [](long) { return drawn(twister()); }, [](int) { twister.seed(std::random_device()()); }}},
      {"static_twister",
       {nothing,
        [](long) {
          static std::mt19937 engine;
          return drawn(engine());
        }}},
      {"thread_local_twister",
       {nothing,
        [](long) {
          thread_local std::mt19937 engine(5);
          return drawn(engine());
        }}},
      {"small_engine", {nothing, [](long) { return drawn(small_engine()); }}},
      {"own_generator",
       {nothing,
        [](long) {
          shifted ^= shifted << 13U;
          shifted ^= shifted >> 7U;
          shifted ^= shifted << 17U;
          return drawn(shifted);
        }}},
  };
  return kAll;
}
