// The progress of a simulated worker's batches, and their division.
#include <chrono>
#include <string_view>
#include <utility>

#include "proto/batch.hpp"
#include "tests/support/simulation/worker_process.hpp"

namespace penstock::simulation {

std::vector<std::string> WorkerProcess::all_inputs_of(const Job& job) {
  std::vector<std::string> inputs;
  if (job.function.runs) {
    proto_batch::Reader reader(job.input);
    for (std::string_view input; reader.next(input);) inputs.emplace_back(input);
  } else {
    inputs = unpack(job.input);
  }
  return inputs;
}

// Some inputs of batches are much slower than expected.
Duration WorkerProcess::run_time(const Job& job, const std::string& input) const {
  const bool is_slow = job.function.batched && hash_of(input, 11) % 12 == 0;
  return job.function.run_time(input) * spec_.slowness + std::chrono::milliseconds(is_slow ? 60 : 0);
}

std::size_t WorkerProcess::running_input(const Job& job) const {
  const std::vector<std::string> inputs = inputs_of(job);
  TimePoint end = job.running_since.value_or(job.begin);
  for (std::size_t i = 0; i < inputs.size(); ++i) {
    end += run_time(job, inputs[i]);
    if (end > environment_.queue.now()) return i;
  }
  return inputs.size() - 1;
}

void WorkerProcess::observe_batches() {
  for (std::uint32_t thread = 0; thread < jobs_.size(); ++thread) {
    const std::optional<Job>& job = jobs_[thread];
    if (!job || !job->function.batched || !job->running_since) continue;
    handle(worker::BatchObserved{thread, running_input(*job) + 1, all_inputs_of(*job).size()});
  }
}

void WorkerProcess::apply(worker::SkipInput& action) {
  std::optional<Job>& job = jobs_[action.thread];
  if (job && action.input > running_input(*job)) job->skipped.push_back(action.input);
}

void WorkerProcess::apply(worker::Divide& action) {
  std::optional<Job>& job = jobs_[action.thread];
  if (!job) return environment_.report.fail("an idle thread is to divide its batch");
  Job done = *job;
  done.most_inputs = running_input(done);
  done.function.keeps_nothing = true;
  const std::string slow = inputs_of(*job)[done.most_inputs];
  if (slow.empty() || kills(done)) return;
  environment_.report.note("divide (worker, task, input)", number_, static_cast<std::uint64_t>(done.task),
                           done.most_inputs);
  if (done.function.runs) {
    ++environment_.interventions.divided_runs;
    const std::string_view view = slow;
    job->input.resize(proto_batch::batch_size({&view, 1}));
    proto_batch::write_batch(job->input.data(), {&view, 1});
  } else {
    ++environment_.interventions.divided_batches;
    job->input = pack(std::vector{slow});
  }
  job->skipped.clear();
  outbound_.done.push_back(
      {{.task = done.task, .attempt = done.attempt, .result = result_of(done), .running = job->input}});
  end_after(action.thread, run_time(*job) / 2);
}

}  // namespace penstock::simulation
