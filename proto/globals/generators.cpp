#include "proto/globals/generators.hpp"

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <random>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/random.hpp"

namespace penstock::proto_globals {
namespace {

// A twister has a table of large numbers, followed by a position in that table.
template <class Engine>
bool is_twister(std::string_view bytes, Word at) {
  const auto is_large = [&](Word index) {
    const Word word = number_in(bytes, at + index * kWord);
    return word <= Engine::max() && word > Engine::max() >> 28;
  };
  return at + sizeof(Engine) <= bytes.size() &&
         number_in(bytes, at + Engine::state_size * kWord) <= Engine::state_size && is_large(1) &&
         is_large(Engine::state_size / 2) && is_large(Engine::state_size - 1);
}

// Draws from the old state until it has the table of the new one. No machine draws a number in less than a nanosecond.
template <class Engine>
bool follows(std::string_view before, std::string_view after, std::chrono::nanoseconds time) {
  constexpr std::string_view::size_type kTable = Engine::state_size * kWord;
  // The same table with an earlier position is the same seed again.
  if (before.substr(0, kTable) == after.substr(0, kTable)) return number_in(after, kTable) > number_in(before, kTable);
  auto engine = number_in<Engine>(before, 0);
  const auto most = std::min<std::chrono::nanoseconds>(time, std::chrono::seconds(1)).count();
  for (std::int64_t drawn = 0; drawn <= most + 2 * static_cast<std::int64_t>(Engine::state_size);
       drawn += Engine::state_size) {
    engine.discard(Engine::state_size);
    if (has_bytes(address_of(&engine), after.substr(0, kTable))) return true;
  }
  return false;
}

// A counter or a sum grows, or changes by little. A generator soon jumps to a smaller number.
bool jumps_down(std::string_view before, std::string_view after) {
  constexpr Word kLargeStep = Word{1} << 20;
  const auto first = [](std::string_view bytes) -> Word {
    return bytes.size() >= kWord ? number_in(bytes, 0) : number_in<std::uint32_t>(bytes, 0);
  };
  return first(after) >= kLargeStep && first(after) + kLargeStep < first(before) &&
         std::popcount(first(after) ^ first(before)) >= 8;
}

}  // namespace

void seed_generators_of_c() {
  std::srand(static_cast<unsigned>(proto_random::number()));
  srand48(static_cast<long>(proto_random::number()));
}

std::vector<Generator> Generator::twisters_in(Range memory, const std::string& name) {
  constexpr Word kLargestOwner = Word{64} << 10;
  std::vector<Generator> found;
  const Word size = memory.end - memory.begin;
  const std::string bytes = bytes_at(memory.begin, size >= sizeof(std::mt19937_64) && size <= kLargestOwner ? size : 0);
  for (Word at = 0; at < bytes.size(); at += kWord) {
    const Word begin = memory.begin + at;
    if (is_twister<std::mt19937>(bytes, at)) {
      found.push_back({Kind::kTwister32, {begin, begin + sizeof(std::mt19937)}, name});
    } else if (is_twister<std::mt19937_64>(bytes, at)) {
      found.push_back({Kind::kTwister64, {begin, begin + sizeof(std::mt19937_64)}, name});
    }
  }
  return found;
}

Generator Generator::small(Range memory, const std::string& name, bool is_certain) {
  return {is_certain ? Kind::kCertain : Kind::kSmall, memory, name};
}

Generator::Verdict Generator::judge(std::chrono::nanoseconds time) {
  if (has_bytes(address_, before_)) return Verdict::kOpen;
  const std::string before = std::exchange(before_, bytes_at(address_, before_.size()));
  switch (kind_) {
    case Kind::kTwister32:
      return follows<std::mt19937>(before, before_, time) ? Verdict::kContinued : Verdict::kSeeded;
    case Kind::kTwister64:
      return follows<std::mt19937_64>(before, before_, time) ? Verdict::kContinued : Verdict::kSeeded;
    case Kind::kSmall:
      return jumps_down(before, before_) ? Verdict::kContinued : Verdict::kOpen;
    case Kind::kCertain:
      break;
  }
  return Verdict::kContinued;
}

std::string Generator::refusal() const {
  if (kind_ == Kind::kCertain) {
    return absl::StrCat(
        "it changes the global variable '", name_,
        "', whose initial value differs between processes, as that of a random generator does. Seed it at "
        "the beginning of each task, or initialise it in a function of client.set_up()");
  }
  return absl::StrCat(
      "it draws from the global random generator '", name_,
      "' without seeding it, so each worker would draw the same numbers. Seed it at the beginning of each "
      "task, for example with the task's index, or seed it from std::random_device in a function of client.set_up()");
}

}  // namespace penstock::proto_globals
