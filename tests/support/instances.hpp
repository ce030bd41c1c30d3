// Uses the templates that most test programs need, so that clang compiles them once: see programs.cmake.
// Nothing calls these functions.
#pragma once

#include <gmock/gmock.h>

#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/steady_timer.hpp>
#include <asio/use_future.hpp>
#include <deque>
#include <filesystem>
#include <future>
#include <map>
#include <memory>
#include <penstock/runtime.hpp>
#include <random>
#include <set>
#include <string>
#include <tuple>
#include <vector>

namespace penstock_instances {

template <class T>
void use_value(T& value) {
  T copy = value;
  T moved = std::move(copy);
  copy = moved;
  value = std::move(moved);
  EXPECT_EQ(copy, value);
  value = T();
}

template <class T>
void use_element(T& value) {
  std::vector<T> values{value};
  values.reserve(1);
  values.resize(1);
  values.push_back(value);
  values.push_back(T());
  values.erase(values.begin());
  use_value(values);
  std::optional<T> maybe = value;
  use_value(maybe);
  penstock::Stream<T> stream;
  stream.emit(value);
  stream.emit(T());
  stream.drain();
}

template <class T>
void use_frequent_element(T& value) {
  use_element(value);
  std::vector<T> values;
  use_element(values);
  std::sort(values.begin(), values.end());
  std::set<T> set;
  set.insert(value);
  use_value(set);
  std::map<std::string, T> map{{"", value}};
  map[""] = map.at("");
  use_value(map);
  std::deque<T> queue;
  queue.push_back(value);
  queue.pop_front();
  static_cast<void>(penstock::from_iterable(values).sink_to_vector());
}

inline void use_elements(std::string& text, int& number, long& wide, std::size_t& size, double& real) {
  use_frequent_element(text);
  use_frequent_element(number);
  use_element(wide);
  use_element(size);
  use_element(real);
}

inline asio::awaitable<int> use_result(int number) { co_return number; }
inline asio::awaitable<void> use_no_result(int /*number*/) { co_return; }

inline void use_nodes(const penstock::Stream<int>& numbers, const penstock::Stream<std::string>& texts,
                      penstock::Interval time) {
  numbers.map(use_result).map_async(use_result).sink(use_no_result);
  static_cast<void>(numbers.buffer(1).delay(time).rate_limit(time).debounce(time).throttle(time).slice(1).named(""));
  static_cast<void>(numbers.partition(1).flatten().timed_window(time).sink_to_vector());
  static_cast<void>(texts.partition(1).sink_to_vector());
  texts.rate_limit(time).slice(1).sink_to_textfile("");
  numbers.async_emit(1, asio::detached);
  numbers.close();
}

inline void use_numbers(const std::vector<int>& numbers, std::vector<std::tuple<int, int>>& pairs) {
  EXPECT_THAT(numbers, ::testing::ElementsAre(1, 2));
  EXPECT_THAT(numbers, ::testing::SizeIs(1));
  pairs.push_back(pairs.front());
  use_value(pairs);
  static_cast<void>(std::make_shared<int>(1));
}

inline void use_texts(std::string& text, std::istream& in, std::mt19937& random, std::mt19937_64& wide_random) {
  text.assign(std::istreambuf_iterator<char>(in), {});
  text = "" + text + text.substr(text.find("ab"), text.rfind('a')) + std::to_string(random() + wide_random()) + 'a';
  text = (std::filesystem::path(text) / "").string();
  const std::vector<std::string> texts;
  const auto has_text = ::testing::HasSubstr(text);
  EXPECT_THAT(text, ::testing::AllOf(has_text, has_text));
  EXPECT_THAT(text, ::testing::Not(has_text));
  EXPECT_THAT(texts, ::testing::ElementsAre(has_text));
  EXPECT_THAT(texts, ::testing::Contains(has_text));
  EXPECT_THAT(texts, ::testing::IsEmpty());
}

inline asio::awaitable<void> use_timer(asio::steady_timer& timer) { co_await timer.async_wait(asio::use_awaitable); }

inline void use_asio(asio::io_context& context, std::promise<void>& promise) {
  asio::steady_timer timer(context, std::chrono::seconds(1));
  asio::co_spawn(context, use_timer(timer), asio::use_future).get();
  promise.set_value();
  promise.get_future().wait_for(std::chrono::seconds(1));
}

}  // namespace penstock_instances
