// MPI: rank 0 sends each task to the worker that has the fewest, and puts the results back in order.
// The tag of a message is the number of words of its elements. The tag 0 ends a worker.

// These two lines let the linter read the header without the compiler options of MPI.
#define OMPI_SKIP_MPICXX 1
#include <openmpi/mpi.h>

#include <deque>

#include "bench.hpp"

namespace {

using bench::Word;

void worker() {
  std::vector<Word> buffer(std::size_t{1} << 19);
  for (;;) {
    MPI_Status status;
    MPI_Recv(buffer.data(), static_cast<int>(buffer.size()), MPI_UINT64_T, 0, MPI_ANY_TAG, MPI_COMM_WORLD, &status);
    if (status.MPI_TAG == 0) return;
    int size = 0;
    MPI_Get_count(&status, MPI_UINT64_T, &size);
    for (int at = 0; at < size; at += status.MPI_TAG) bench::process(&buffer[at], status.MPI_TAG);
    MPI_Send(buffer.data(), size, MPI_UINT64_T, 0, status.MPI_TAG, MPI_COMM_WORLD);
  }
}

void master(bench::Run& run) {
  const std::size_t window = run.window(), credit = run.credit(), size = run.words * run.batch;
  const int count = static_cast<int>(size), tag = static_cast<int>(run.words);
  static std::vector<Word> ring;  // the warm-up allocates it
  ring.resize(window * size);
  std::vector<MPI_Request> sends(window);
  std::vector<char> done(window);
  std::deque<std::size_t> slots[bench::kWorkers];  // each worker answers in order
  std::size_t sent = 0, delivered = 0;
  while (run.more() || delivered < sent) {
    if (delivered == sent) run.wait_until_due();
    while (sent - delivered < window && run.more() && run.is_due()) {
      const int to = slots[1].size() < slots[0].size() ? 1 : 0;
      if (slots[to].size() >= credit) break;
      const std::size_t slot = sent++ % window;
      for (std::size_t at = 0; at < size; at += run.words) run.make(&ring[slot * size + at]);
      MPI_Isend(&ring[slot * size], count, MPI_UINT64_T, to + 1, tag, MPI_COMM_WORLD, &sends[slot]);
      slots[to].push_back(slot);
    }
    for (;;) {
      int arrived = 0;
      MPI_Status status;
      MPI_Iprobe(MPI_ANY_SOURCE, tag, MPI_COMM_WORLD, &arrived, &status);
      if (!arrived) break;
      auto& queue = slots[status.MPI_SOURCE - 1];
      const std::size_t slot = queue.front();
      queue.pop_front();
      MPI_Wait(&sends[slot], MPI_STATUS_IGNORE);
      MPI_Recv(&ring[slot * size], count, MPI_UINT64_T, status.MPI_SOURCE, tag, MPI_COMM_WORLD, MPI_STATUS_IGNORE);
      done[slot] = true;
      if (queue.size() <= credit / 2) break;  // refill before the worker runs dry
    }
    for (; done[delivered % window]; ++delivered) {
      done[delivered % window] = false;
      for (std::size_t at = 0; at < size; at += run.words) run.check(&ring[delivered % window * size + at]);
    }
  }
}

}  // namespace

int main(int argc, char** argv) {
  MPI_Init(&argc, &argv);
  int rank = 0;
  MPI_Comm_rank(MPI_COMM_WORLD, &rank);
  if (rank == 0) {
    bench::run_cases(argc, argv, master);
    for (int to = 1; to <= bench::kWorkers; ++to) MPI_Send(nullptr, 0, MPI_UINT64_T, to, 0, MPI_COMM_WORLD);
  } else {
    worker();
  }
  MPI_Finalize();
}
