// The programs of scenes_test.py in which a function of set_up() uses global variables.
#include "set_up_scenes.hpp"

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <list>
#include <map>
#include <memory>
#include <utility>
#include <vector>

using penstock::Client;

namespace {

long factor = 1;
long offset = 0;
long grid[10'000];
std::vector<long> results;
std::map<int, long> prices;
std::list<long> fees;
std::shared_ptr<long> rebate;
const char* text = nullptr;
std::ofstream output;
struct {
  long size = 0;
  bool is_ready = false;
} configuration;
struct {
  std::string path;
  std::map<int, long> weights;
} model;

void set_up_and_main(const Client& client) {
  const auto append = [] { results.push_back(offset); };
  const auto look = [] { return static_cast<long>(results.size()) * 100 + results.back() * 10 + factor; };
  offset = 3;
  factor = 2;
  append();
  client.set_up(append);
  client.set_up([](long given) { factor = given; }, 4L);
  std::cout << client.submit(look).get() << ' ';
  factor = 5;
  std::cout << client.submit(look).get();
}

// The first task is refused. The program then follows the advice.
void advice(const Client& client) {
  const auto price = [](int item) { return prices.at(item); };
  prices[1] = 42;
  try {
    client.submit(price, 1).get();
  } catch (const penstock::TaskRefused& error) {
    std::cout << error.what() << '\n';
  }
  client.set_up([](const auto& given) { prices = given; }, prices);
  std::cout << client.submit(price, 1).get();
}

// The program sends a map, changes it, and follows the advice to send it again.
void changed_after_set_up(const Client& client) {
  const auto price = [](int item) { return prices.at(item); };
  const auto send = [&] { client.set_up([](const auto& given) { prices = given; }, prices); };
  prices[1] = 42;
  send();
  std::cout << client.submit(price, 1).get() << ' ';
  prices[1] = 43;
  try {
    client.submit(price, 1).get();
  } catch (const penstock::TaskRefused& error) {
    std::cout << error.what() << ' ';
  }
  send();
  std::cout << client.submit(price, 1).get() << ' ';
  prices.clear();
  client.submit(price, 1).get();
}

template <class Function>
void print_result_or_refusal(const Client& client, Function function) {
  try {
    std::cout << client.submit(function).get() << '\n';
  } catch (const penstock::TaskRefused& error) {
    std::cout << error.what() << '\n';
  }
}

// It also sends the map again after it has cleared it.
void set_up_with_an_effect(const Client& client) {
  const auto send = [&] { client.set_up([](const auto& given) { prices = given, std::fflush(stdout); }, prices); };
  const auto print_price = [&] {
    print_result_or_refusal(client, [] { return prices.contains(1) ? prices.at(1) : 0; });
  };
  prices[1] = 42;
  send();
  prices[1] = 43;
  print_price();
  prices.clear();
  send();
  print_price();
  prices[1] = 44;
  print_price();
}

void empty_map_after_set_up(const Client& client) {
  client.set_up([](const auto& given) { prices = given; }, prices);
  prices[1] = 42;
  print_result_or_refusal(client, [] { return prices.contains(1); });
}

void list_after_set_up(const Client& client) {
  fees = {1};
  client.set_up([](const auto& given) { fees = given, std::fflush(stdout); }, std::list(fees));
  print_result_or_refusal(client, [] { return fees.front(); });
  fees.front() = 2;
  print_result_or_refusal(client, [] { return fees.front(); });
}

void shared_pointer_after_set_up(const Client& client) {
  rebate = std::make_shared<long>(3);
  client.set_up([](const auto& given) { rebate = given; }, rebate);
  const std::shared_ptr<long> copy = rebate;
  print_result_or_refusal(client, [] { return *rebate; });
  *copy = 4;
  print_result_or_refusal(client, [] { return *rebate; });
}

// The variables get their initial values back.
void reset_after_set_up(const Client& client) {
  const auto print_sum = [&] {
    print_result_or_refusal(client, [] { return offset + std::ssize(results) + grid[7]; });
  };
  offset = 20;
  results = {1, 2, 3};
  grid[7] = 100;
  const auto assign = [](long number, const std::vector<long>& all) {
    offset = number;
    results = all;
    grid[7] = 100;
  };
  client.set_up(assign, 20L, results);
  print_sum();
  offset = 0;
  results = std::vector<long>();
  grid[7] = 0;
  print_sum();
}

// As the manual advises, main() calls the functions of the set-ups too.
void loaded_by_both(const Client& client) {
  const auto load_prices = [](const std::vector<std::string>& paths) { std::ifstream(paths[0]) >> prices[1]; };
  const auto load_model = [](const std::string& path) { std::ifstream(path) >> model.weights[1]; };
  for (const std::string path : {"5", "6"}) {
    std::ofstream(path) << path;
    model.path = path;
    client.set_up(load_prices, std::vector{path});
    client.set_up(load_model, model.path);
    load_prices({path});
    load_model(model.path);
    print_result_or_refusal(client, [] { return prices.at(1) + model.weights.at(1); });
  }
}

void read_by_a_later_set_up(const Client& client) {
  const auto copy_price = [] { offset = prices.at(1); };
  prices[1] = 42;
  client.set_up([](const auto& given) { prices = given; }, prices);
  client.set_up(copy_price);
  print_result_or_refusal(client, [] { return offset; });
  prices[1] = 43;
  print_result_or_refusal(client, [] { return prices.at(1); });
  client.set_up(copy_price);
  std::cout << client.submit([] { return offset; }).get();
}

void pointer_that_was_null(const Client& client) {
  const auto build = [] { rebate = std::make_shared<long>(3); };
  const auto print_rebate = [&] {
    for (const auto& [worker, value] : client.run_on_all([] { return rebate ? *rebate : 0; })) std::cout << value.get();
  };
  build();
  client.set_up(build);
  print_rebate();
  std::shared_ptr<long> kept = std::exchange(rebate, nullptr);
  print_rebate();
  rebate = std::move(kept);
  print_rebate();
}

}  // namespace

void run_scene_with_set_ups(const Client& client, const std::string& name) {
  if (name == "set_up_and_main") set_up_and_main(client);
  if (name == "advice") advice(client);
  if (name == "changed_after_set_up") changed_after_set_up(client);
  if (name == "set_up_with_an_effect") set_up_with_an_effect(client);
  if (name == "empty_map_after_set_up") empty_map_after_set_up(client);
  if (name == "list_after_set_up") list_after_set_up(client);
  if (name == "shared_pointer_after_set_up") shared_pointer_after_set_up(client);
  if (name == "reset_after_set_up") reset_after_set_up(client);
  if (name == "loaded_by_both") loaded_by_both(client);
  if (name == "read_by_a_later_set_up") read_by_a_later_set_up(client);
  if (name == "pointer_that_was_null") pointer_that_was_null(client);
  if (name == "set_up_of_one_member") {
    configuration.size = 100;
    client.set_up([] { configuration.is_ready = true; });
    std::cout << client.submit([] { return configuration.size + (configuration.is_ready ? 1 : 0); }).get();
  } else if (name == "set_up_that_reads_a_pointer") {
    text = std::getenv("PATH");
    client.set_up([] { offset = text != nullptr ? text[0] : 0; });
    std::cout << client.submit([] { return offset; }).get();
  } else if (name == "set_up_that_opens_the_output") {
    output.open("out.txt");
    client.set_up([] { output.open("out.txt"); });
    client.submit([] { output << 1 << std::endl; }).get();
  }
}
