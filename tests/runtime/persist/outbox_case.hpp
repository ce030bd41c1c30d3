// A model of a database for transactional(), and the fixture of the tests that write to it.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <numeric>
#include <stdexcept>
#include <string>
#include <vector>

#include "penstock/transactional_sink.hpp"
#include "tests/runtime/persist/support.hpp"

namespace penstock::persist_tests::outbox {

struct Database {
  std::vector<long> rows;
  std::map<std::string, std::string> markers;
  bool is_down = false;
  bool has_table = true;
  bool has_one_marker = false;  // for all states, like a topic
  std::function<bool(long)> is_bad = [](long row) { return row < 0; };
  std::function<bool(long)> must_wait = [](long /*row*/) { return false; };
  std::function<void()> before_commit = [] {};
  std::function<void()> after_commit = [] {};
};

class ToModel : public TransactionalSink<long> {
 public:
  explicit ToModel(Database& database) : database_(database) {}

  std::string recover(const std::string& id) override {
    if (database_.is_down) throw Unavailable("down");
    if (!database_.has_table) throw Error("no table");
    id_ = database_.has_one_marker ? "" : id;
    return database_.markers[id_];
  }
  void commit(Transaction<long>& transaction) override {
    if (database_.is_down) throw Unavailable("down");
    const auto rows = transaction.rows();
    for (std::size_t i = 0; i < rows.size(); ++i) {
      if (database_.is_bad(rows[i])) transaction.refuse(i, std::make_exception_ptr(std::runtime_error("bad")));
      if (database_.must_wait(rows[i])) transaction.postpone(i, std::make_exception_ptr(std::runtime_error("orphan")));
    }
    if (transaction.has_refused()) return;
    database_.before_commit();
    database_.rows.insert(database_.rows.end(), rows.begin(), rows.end());
    if (!transaction.marker().empty()) database_.markers[id_] = transaction.marker();
    database_.after_commit();
  }

 private:
  Database& database_;
  std::string id_;
};

inline std::vector<long> up_to(long count) {
  std::vector<long> all(static_cast<std::size_t>(count));
  std::iota(all.begin(), all.end(), 0);
  return all;
}

struct Outbox : PersistCase {
  Sink write(const Stream<long>& rows, const OutboxOptions& options = {}) {
    return rows.pipe(transactional(std::make_shared<ToModel>(database), options)).named("out");
  }
  // Sums of three numbers. Returns the exit code.
  int run_sums(long count, const OutboxOptions& options = {}, const PersistOptions& persist = {}) {
    VirtualLoop own;
    const auto in = from_iterable(up_to(count), {.loop = own}).named("in");
    const auto sum = [](const std::vector<long>& three) { return std::reduce(three.begin(), three.end()); };
    write(in.partition(3).named("threes").map(sum), options);
    in.persist("state.db", persist);
    if (database.has_one_marker) own.run_pending();  // so that the next snapshot has no rows of earlier runs
    return run(in);
  }

  Database database;
  LoggedProblems log;
  VirtualLoop loop;
};

}  // namespace penstock::persist_tests::outbox
