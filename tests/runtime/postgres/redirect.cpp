// Runs the compiled tests of persist() with their states in PostgreSQL. The linker sends their calls of persist() here.
//
// The state file only has the name of a state, so a test can still remove it to start again. A real state file, such as a
// sample or a savepoint, is copied to the server first.
#include "runtime/persist/state_summary.hpp"
#include "runtime/state/random_id.hpp"
#include "tests/runtime/postgres/server.hpp"

namespace penstock::postgres_tests {

Persistence real_persist(const NodeHandle&, const std::string&, const PersistOptions&) asm("__real_" PERSIST_SYMBOL);
Persistence redirected_persist(const NodeHandle&, const std::string&,
                               const PersistOptions&) asm("__wrap_" PERSIST_SYMBOL);

Persistence redirected_persist(const NodeHandle& node, const std::string& path, const PersistOptions& options) {
  const std::string address = PostgresCase::server().address();
  PersistOptions changed = options;
  changed.shared_files = true;
  changed.name = persist_tests::content_of(path);
  const bool is_real = changed.name.starts_with("SQLite");
  if (is_real || changed.name.empty()) changed.name = detail::random_id(32);
  if (is_real) detail::copy_state(path, address, {changed.name});
  Persistence state = real_persist(node, address, changed);
  std::ofstream(path) << changed.name;
  return state;
}

struct ServerForAll : ::testing::Environment {
  void SetUp() override { PostgresCase::server().start(); }
  void TearDown() override {
    EXPECT_NE(Session(PostgresCase::server().address())("select count(*) from penstock_pages"), "0");
  }
};
[[maybe_unused]] const auto* const kServerForAll = ::testing::AddGlobalTestEnvironment(new ServerForAll);

}  // namespace penstock::postgres_tests
