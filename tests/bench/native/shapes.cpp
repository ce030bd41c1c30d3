// Penstock with empty tasks in streams of several shapes. The name of a case selects the shape.
// The first argument is "processes" or the address of a scheduler.
#include <array>
#include <atomic>
#include <cstring>
#include <penstock/penstock.hpp>

#include "bench.hpp"

namespace {

using bench::Run;
using bench::Word;
using penstock::Order;
using Numbers = penstock::Stream<Word>;

constexpr Word kKeys = 100;
constexpr Word kItems = 8;  // of each vector before flatten()
constexpr std::size_t kTextSize = 40;

Word plus_one(Word number) { return number + 1; }
Word add(Word sum, Word number) { return sum + number; }
Word key_of(Word number) { return number % kKeys; }

void expect(Word found, Word expected) {
  if (found != expected) bench::fail("wrong value or order");
}

void emit_all(Run& run, const Numbers& source) {
  while (run.more()) source.emit(run.made++);
  source.drain();
}

void text(Run& run) {
  const auto write = [](std::string& to, Word number) { std::memcpy(to.data(), &number, sizeof number); };
  std::string expected(kTextSize, 'a');
  expected.back() = 'b';
  penstock::Stream<std::string> source;
  source.scatter()
      .map([](std::string element) {
        ++element.back();
        return element;
      })
      .gather()
      .sink([&](const std::string& element) {
        write(expected, run.checked++);
        if (element != expected) bench::fail("wrong text or order");
      });
  while (run.more()) {
    std::string element(kTextSize, 'a');
    write(element, run.made++);
    source.emit(std::move(element));
  }
  source.drain();
}

// An element counts once, although it has two results.
void branches(Run& run) {
  Word second = 0;
  Numbers source;
  const auto trunk = source.scatter().map(plus_one);
  trunk.map(plus_one).gather().sink([&](Word result) { expect(result, run.checked++ + 2); });
  trunk.map([](Word number) { return 2 * number; }).gather().sink([&](Word result) { expect(result, 2 * ++second); });
  emit_all(run, source);
  if (second != run.made) bench::fail("lost elements in the second branch");
}

// Each item of a vector counts.
void flatten(Run& run) {
  Numbers source;
  source.scatter()
      .map([](Word first) {
        std::vector<Word> items(kItems);
        for (Word& item : items) item = first++;
        return items;
      })
      .flatten()
      .map(plus_one)
      .gather()
      .sink([&](Word result) { expect(result, ++run.checked); });
  for (; run.more(); run.made += kItems) source.emit(run.made);
  source.drain();
}

void accumulate(Run& run) {
  Word sum = 0;
  Numbers source;
  source.scatter().accumulate(add, Word{0}).gather().sink([&](Word result) { expect(result, sum += run.checked++); });
  emit_all(run, source);
}

void keyed_accumulate(Run& run) {
  std::array<Word, kKeys> sums{};
  Numbers source;
  source.scatter().keyed_accumulate(key_of, add, Word{0}).gather().sink([&](const std::pair<Word, Word>& result) {
    const Word number = run.checked++;
    expect(result.first, key_of(number));
    expect(result.second, sums[result.first] += number);
  });
  emit_all(run, source);
}

void key_order(Run& run) {
  std::array<Word, kKeys> counts{};
  Numbers source;
  source.scatter_by(key_of).map(plus_one).gather({.order = Order::kKey}).sink([&](Word result) {
    const Word number = result - 1;
    expect(number / kKeys, counts[key_of(number)]++);
    ++run.checked;
  });
  emit_all(run, source);
  for (Word i = 0; i < kKeys; ++i) expect(counts[i], (run.made + kKeys - 1 - i) / kKeys);
}

void completion_order(Run& run) {
  std::vector<bool> seen;
  Numbers source;
  source.scatter().map(plus_one).gather({.order = Order::kCompletion}).sink([&](Word result) {
    const Word number = result - 1;
    if (number >> 32 != 0) bench::fail("wrong value");
    if (number >= seen.size()) seen.resize(2 * number + 1);
    if (seen[number]) bench::fail("duplicate result");
    seen[number] = true;
    ++run.checked;
  });
  emit_all(run, source);
  expect(std::find(seen.begin(), seen.end(), false) - seen.begin(), run.made);
}

void tokens(Run& run) {
  std::atomic<Word> released = 0;
  Numbers source;
  source.scatter().map(plus_one).gather().sink([&](Word result) { expect(result, ++run.checked); });
  while (run.more()) source.emit(run.made++, penstock::Token([&released] { ++released; }));
  source.drain();
  // Another thread may release the last tokens after drain() has returned.
  for (const double end = bench::now() + 5; released < run.made && bench::now() < end;) bench::sleep_for(1e-4);
  if (released != run.made) bench::fail("wrong number of released tokens");
}

}  // namespace

int main(int argc, char** argv) {
  penstock::init();
  if (argc < 2) bench::fail("pass \"processes\" or the address of a scheduler, and then the cases");
  const std::map<std::string, void (*)(Run&)> shapes = {
      {"string", text},
      {"branches", branches},
      {"flatten", flatten},
      {"accumulate", accumulate},
      {"keyed-accumulate", keyed_accumulate},
      {"key-order", key_order},
      {"completion-order", completion_order},
      {"tokens", tokens},
  };
  using penstock::Client;
  const std::string mode = argv[1];
  const Client client =
      mode == "processes"
          ? Client::local({.mode = Client::Workers::kProcesses, .workers = bench::kWorkers, .dashboard_port = 0})
          : Client::connect(mode);
  client.wait_for_workers(bench::kWorkers);
  // run_cases() skips its first argument, so each call runs the case argv[i].
  for (int i = 2; i < argc; ++i) bench::run_cases(2, argv + i - 1, shapes.at(bench::Case(argv[i]).values.at("name")));
}
