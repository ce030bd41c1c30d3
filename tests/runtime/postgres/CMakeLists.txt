# Tests the connectors for PostgreSQL with a real server.
if(NOT TARGET penstock::postgres OR NOT TARGET penstock::persist)
  return()
endif()
find_package(PostgreSQL REQUIRED)
penstock_test(postgres_test LABEL integration COST 15 SOURCES from_postgres_test.cpp to_postgres_test.cpp
  LIBRARIES penstock::postgres penstock::persist PostgreSQL::PostgreSQL)
target_compile_definitions(postgres_test PRIVATE POSTGRES_SCRIPT="${PROJECT_SOURCE_DIR}/tests/support/postgres.sh")
