// A Python module whose function runs in worker processes. count.py uses it.
#include <pybind11/pybind11.h>
#include <pybind11/stl.h>

#include <chrono>
#include <penstock/penstock.hpp>
#include <utility>
#include <vector>

namespace {

namespace py = pybind11;
using Range = std::pair<long, long>;

// This runs on the workers, which have no interpreter. So it must not use Python.
long count_primes(Range range) {
  long count = 0;
  for (long number = range.first; number < range.second; ++number) {
    bool is_prime = number >= 2;
    for (long divisor = 2; is_prime && divisor * divisor <= number; ++divisor) is_prime = number % divisor != 0;
    count += is_prime ? 1 : 0;
  }
  return count;
}

// Other threads of Python run meanwhile.
bool wait_briefly(const std::vector<penstock::Future<long>>& counts) {
  const py::gil_scoped_release unlocked;
  return penstock::wait_for(counts, std::chrono::milliseconds(100));
}

std::vector<long> count_in_ranges(const penstock::Client& client, const std::vector<Range>& ranges) {
  const std::vector<penstock::Future<long>> counts = client.map(count_primes, ranges);
  while (!wait_briefly(counts)) {
    if (PyErr_CheckSignals() == 0) continue;
    for (const auto& count : counts) count.cancel();  // the user has pressed Ctrl-C
    throw py::error_already_set();
  }
  return client.gather(counts);
}

}  // namespace

// A library like this one does not call penstock::init().
PYBIND11_MODULE(primes, module) {  // NOLINT: the findings are in pybind11's macro
  py::class_<penstock::Client>(module, "Cluster", py::module_local())
      .def(py::init([](int workers) { return penstock::Client::from_environment({.workers = workers}); }),
           py::arg("workers") = 0)
      .def_property_readonly("dashboard", &penstock::Client::dashboard)
      .def("count_primes", count_in_ranges);
}
