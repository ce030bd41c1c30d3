# Tests the connectors for PostgreSQL with a real server.
if(NOT TARGET penstock::postgres OR NOT TARGET penstock::persist)
  return()
endif()
penstock_folder_is_extended()
find_package(PostgreSQL REQUIRED)
penstock_test(postgres_test LABEL integration COST 15 SOURCES from_postgres_test.cpp mail_test.cpp state_test.cpp to_postgres_test.cpp
  source_progress_test.cpp source_session_test.cpp values_test.cpp
  LIBRARIES penstock::postgres penstock::persist PostgreSQL::PostgreSQL)
target_compile_definitions(postgres_test PRIVATE POSTGRES_SCRIPT="${PROJECT_SOURCE_DIR}/tests/support/postgres.sh")
target_compile_definitions(postgres_test PRIVATE POSTGRES_SAMPLES="${CMAKE_CURRENT_SOURCE_DIR}/samples")

penstock_test_program(counting_copy counting_copy.cpp)
target_link_libraries(counting_copy PRIVATE penstock::postgres penstock::persist)
add_test(NAME standby COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/standby_test.py)
set(programs COUNTING_COPY=$<TARGET_FILE:counting_copy>)
if(TARGET penstock-cli)
  list(APPEND programs PENSTOCK_COMMAND=$<TARGET_FILE:penstock-cli>)
endif()
set_tests_properties(standby PROPERTIES LABELS integration TIMEOUT 600 COST 40 ENVIRONMENT "${programs}")

penstock_test_program(table_writer table_writer.cpp)
target_link_libraries(table_writer PRIVATE penstock::postgres penstock::persist)
add_test(NAME postgres_sink COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/sink_test.py)
set_tests_properties(postgres_sink PROPERTIES LABELS integration TIMEOUT 600 COST 40
                     ENVIRONMENT TABLE_WRITER=$<TARGET_FILE:table_writer>)
if(TARGET penstock::mqtt AND TARGET penstock::dashboard)
  penstock_test_program(shaped_copy shaped_copy.cpp)
  target_link_libraries(shaped_copy PRIVATE penstock::postgres penstock::persist penstock::mqtt penstock::net penstock::dashboard)
  foreach(name IN ITEMS fitting_copies server_answers)
    add_test(NAME ${name} COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
    set_tests_properties(${name} PROPERTIES LABELS integration TIMEOUT 600 COST 60
                         ENVIRONMENT "${programs};SHAPED_COPY=$<TARGET_FILE:shaped_copy>")
  endforeach()
endif()

if(TARGET penstock::kafka AND TARGET penstock-cli)
  penstock_test_program(resharded_copy resharded_copy.cpp)
  target_link_libraries(resharded_copy PRIVATE penstock::postgres penstock::persist penstock::kafka penstock::formats penstock::dashboard)
  list(APPEND programs RESHARDED_COPY=$<TARGET_FILE:resharded_copy>)
  add_test(NAME reshard COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/reshard_test.py)
  set_tests_properties(reshard PROPERTIES LABELS integration TIMEOUT 600 COST 40 ENVIRONMENT "${programs}")
  add_test(NAME failover COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/failover_test.py)
  set_tests_properties(failover PROPERTIES LABELS integration TIMEOUT 600 COST 40 ENVIRONMENT "${programs}")
  add_test(NAME shards_dashboard COMMAND Python3::Interpreter -B ${CMAKE_CURRENT_SOURCE_DIR}/shards_dashboard_test.py)
  set_tests_properties(shards_dashboard PROPERTIES LABELS browser TIMEOUT 600 ENVIRONMENT "${programs}")
  if(PENSTOCK_ARROW_PYTHON)
    add_test(NAME reshard_failures COMMAND ${PENSTOCK_ARROW_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/reshard_failures_test.py)
    set_tests_properties(reshard_failures PROPERTIES LABELS integration TIMEOUT 1200 COST 90 ENVIRONMENT "${programs}")
    penstock_thorough(TESTS reshard_failures)
  endif()
endif()

# The tests of persist() on the other store, without compiling them again. The symbol is PersistDoor::open().
string(CONCAT symbol _ZN8penstock6detail11PersistDoor4openERKNS_10NodeHandleE
       RKNSt7__cxx1112basic_stringIcSt11char_traitsIcESaIcEEERKNS_14PersistOptionsE)
find_package(SQLite3 REQUIRED)
penstock_test(persist_on_postgres_test LABEL integration BUSY COST 40 SOURCES redirect.cpp $<TARGET_OBJECTS:persist_test>
  LIBRARIES penstock::postgres penstock::persist PostgreSQL::PostgreSQL ${penstock_sqlite})
target_compile_definitions(persist_on_postgres_test PRIVATE PERSIST_SYMBOL="${symbol}"
                           POSTGRES_SCRIPT="${PROJECT_SOURCE_DIR}/tests/support/postgres.sh")
target_link_options(persist_on_postgres_test PRIVATE LINKER:--wrap=${symbol})
file(STRINGS only_with_files.txt left_out REGEX "^[A-Z]")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS only_with_files.txt)
list(JOIN left_out : left_out)
set_property(TEST persist_on_postgres_test APPEND PROPERTY ENVIRONMENT
             GTEST_FILTER=-${left_out} PENSTOCK_CRASH_SEEDS=10 PENSTOCK_SIM_SEEDS=5)
set_tests_properties(persist_on_postgres_test PROPERTIES TIMEOUT 1800)
# The simulations mostly wait for their server, so the long ones run side by side, and begin first.
set(filter_nodes CrashSimulation.Outputs*)
set(filter_fates CrashSimulation.*Fate*)
set(filter_commits CrashSimulation.*:Outbox.*WhateverFails-${filter_nodes}:${filter_fates})
foreach(part nodes fates commits)
  add_test(NAME simulations_on_postgres_${part} COMMAND persist_on_postgres_test --gtest_filter=${filter_${part}})
  set_tests_properties(simulations_on_postgres_${part} PROPERTIES TIMEOUT 1800 COST 300)
  penstock_sanitized_test(simulations_on_postgres_${part})
  penstock_thorough(TESTS simulations_on_postgres_${part})
endforeach()
