// The functions of simulated tasks. The result depends only on the function's definition and the input. So every run of
// a task has the same result, and the test knows it.
#pragma once

#include <cstdint>
#include <string>

#include "tests/support/simulation/event_queue.hpp"
#include "tests/support/simulation/values.hpp"

namespace penstock::simulation {

// The forms of client::PlanForm, and the two tasks that every worker has.
enum class Role : std::uint8_t {
  kCompute,
  kStore,  // returns its input
  kShare,  // stores its input as the model of the worker
};

struct Function {
  std::uint64_t salt = 0;
  Duration mean_run{};
  unsigned raise_percent = 0;
  unsigned kill_percent = 0;  // inputs that kill the process of the task
  unsigned keep_percent = 0;  // inputs whose results are stored on the worker
  unsigned hang_percent = 0;  // inputs with which it runs until its timeout, and half of them for longer
  unsigned ask_percent = 0;   // inputs for which the task submits another task and waits for it
  Role role = Role::kCompute;
  std::string model = {};      // a broadcast value that it needs or, with kShare, provides; empty: none
  bool batched = false;        // each task is a batch, see pack()
  bool keeps_nothing = false;  // results are sent, and not stored
  std::int32_t priority = 0;   // only the scheduler knows it
  bool runs = false;           // with `batched`: a run, in the real format
  bool is_heavy = false;       // two such tasks together exceed the memory of a worker
  std::int64_t gpus = 0;       // in thousandths; only the scheduler knows it
  std::size_t padding = 0;     // further bytes of each value
  bool is_noisy = false;       // each run appends '#' and another number to the value

  std::string definition() const;
  static Function parse(const std::string& definition);

  bool raises(const std::string& input) const;
  bool kills(const std::string& input) const;
  bool hangs(const std::string& input) const;
  bool ignores_timeout(const std::string& input) const;
  bool keeps(const std::string& input) const;
  Duration run_time(const std::string& input) const;  // mostly about mean_run

  bool asks(const std::string& input) const;
  // The function and input of the task that this one submits. That task can submit another one.
  Function asked() const;
  static std::string asked_input(const std::string& input) { return "q" + own_part(input); }

  // `answer` is the result of the submitted task, if there is one.
  std::string value(const std::string& input, const std::string& answer) const;
  std::string value(const std::string& input) const;
};

}  // namespace penstock::simulation
