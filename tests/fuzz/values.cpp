// Decodes values of every kind of type. A value that was decoded must survive a round trip.
#include <bitset>
#include <chrono>
#include <complex>
#include <deque>
#include <filesystem>
#include <forward_list>
#include <map>
#include <random>
#include <set>
#include <unordered_map>

#include "penstock/array.hpp"
#include "penstock/codec.hpp"
#include "penstock/codecs/nlohmann_json.hpp"
#include "penstock/detail/codec/exception_codec.hpp"
#include "tests/fuzz/target.hpp"
#include "tests/runtime/scene_classes.hpp"

namespace penstock::fuzz::values {

enum class Colour : std::uint8_t { kRed, kGreen };
constexpr bool penstock_valid(Colour colour) { return colour <= Colour::kGreen; }

struct Plain {
  bool flag;
  Colour colour;
  std::array<std::int16_t, 2> pair;
  std::complex<float> phase;
  std::chrono::system_clock::time_point time;
  std::chrono::year_month_day day;
  std::filesystem::path path;
  std::tuple<std::monostate, double> parts;
};

struct Tree {
  std::vector<Tree> children;
  std::unique_ptr<Tree> next;
  std::optional<std::variant<std::int32_t, std::string>> label;
};

struct Lists {
  std::vector<bool> flags;
  std::deque<std::u16string> texts;
  std::forward_list<std::vector<double>> rows;
  Array<std::uint32_t> numbers;
};

// Several encodings give the same value.
struct Normalised {
  std::map<std::string, std::set<std::int16_t>> groups;
  std::bitset<10> bits;
  long double number;
};

struct Descending {
  bool operator()(int a, int b) const { return is_on ? b < a : a < b; }
  bool is_on = false;
};

struct Objects {
  std::shared_ptr<scene::Shape> shared;
  std::unique_ptr<scene::Shape> owned;
  std::set<int, Descending> ranks;
  std::ranlux24_base engine;
};

// The first byte of an input chooses its type. These two values come before the general rule.
constexpr unsigned char kObjects = 0xF0;
constexpr unsigned char kException = 0xF1;

namespace {

template <class T>
std::string bytes_from(const T& value) {
  std::string bytes;
  encode(value, bytes);
  return bytes;
}

template <class T, bool kHasOneEncoding>
void check(std::string_view bytes) {
  T value{};
  if (!decode(bytes, value).ok()) return;
  const std::string again = bytes_from(value);
  PENSTOCK_CHECK(!kHasOneEncoding || again == bytes);
  // With an owner, an Array refers to the bytes.
  const auto owner = std::make_shared<const std::string>(again);
  Decoder in(*owner, owner);
  PENSTOCK_CHECK(in.read(value) && in.error().empty() && bytes_from(value) == again);
}

using Counts = std::unordered_map<std::int64_t, std::uint8_t>;

void check_unordered(std::string_view bytes) {
  Counts value;
  Counts copy;
  PENSTOCK_CHECK(!decode(bytes, value).ok() || (decode(bytes_from(value), copy).ok() && copy == value));
}

constexpr std::array kChecks{check<Plain, true>,       check<Tree, true>, check<Lists, true>,
                             check<Normalised, false>, check_unordered,   check<nlohmann::json, false>};

void run(std::string_view input) {
  const unsigned first = take_byte(input);
  if (first == kObjects) return check<Objects, false>(input);
  if (first == kException) return static_cast<void>(detail::encode_exception(detail::decode_exception(input)));
  const unsigned type = first % 8;
  if (type < kChecks.size()) return kChecks[type](input);
  // A fuzzer hardly guesses the length that comes before a JSON value. Repeating the bytes makes deep values.
  std::string repeated;
  for (std::size_t i = type == 6 ? 1 : 200; i > 0; --i) repeated += input.substr(0, type == 6 ? input.size() : 256);
  check<nlohmann::json, false>(bytes_from(repeated));
}

Seeds seeds() {
  using namespace std::chrono;
  Tree tree{{}, std::make_unique<Tree>(), "label"};
  tree.children.emplace_back().label = 7;
  Tree chain;
  for (int depth = 1; depth < kMaxDecodeDepth; ++depth) chain = {{}, std::make_unique<Tree>(std::move(chain)), {}};
  const std::string json = bytes_from(nlohmann::json{{"list", {1, -2, 0.5, nullptr, true}}, {"text", "tea"}});
  return {'\0' + bytes_from(Plain{
                     true, Colour::kGreen, {1, 2}, {1, 2}, {}, 2026y / 1 / 30, "in/a.txt", {std::monostate(), 0.5}}),
          '\1' + bytes_from(tree),
          '\1' + bytes_from(chain),
          '\2' + bytes_from(Lists{{true, false}, {u"text"}, {{1, 2}, {}}, std::vector<std::uint32_t>{3, 4}}),
          '\3' + bytes_from(Normalised{{{"a", {1, 2}}, {"b", {}}}, 5, 1.5}),
          '\4' + bytes_from(Counts{{1, 2}, {3, 4}}),
          static_cast<char>(kObjects) +
              bytes_from(Objects{scene::example(), std::make_unique<scene::Dot>(), {{1, 2}, Descending{true}}, {}}),
          static_cast<char>(kException) + detail::encode_exception(std::make_exception_ptr(
                                              std::filesystem::filesystem_error("text", "a", "b", {}))),
          '\5' + json,
          '\6' + json.substr(sizeof(std::uint64_t)),
          '\7' + json.substr(sizeof(std::uint64_t))};
}

const Registration kRegistration({"values", InputForm::kBytes, run, seeds});

}  // namespace
}  // namespace penstock::fuzz::values
