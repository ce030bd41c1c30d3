# Checks the documentation: the site is complete, the examples in the guide print what the guide shows, and the examples
# in header comments compile.

add_custom_target(docs
  COMMAND Python3::Interpreter ${PROJECT_SOURCE_DIR}/docs/build.py ${PROJECT_BINARY_DIR}/docs
  COMMENT "Documentation in ${PROJECT_BINARY_DIR}/docs/index.html" VERBATIM)

penstock_add_test(NAME docs
                  COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/docs_test.py
                          ${CMAKE_CURRENT_BINARY_DIR}/site)
set_tests_properties(docs PROPERTIES LABELS unit)

penstock_add_test(NAME docs_in_a_browser COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/browser_test.py)
set_tests_properties(docs_in_a_browser PROPERTIES LABELS browser)
penstock_extended(TESTS docs_in_a_browser)

# The test docs checks the other generated tables, which need no programs.
penstock_add_test(NAME docs_options COMMAND Python3::Interpreter ${PROJECT_SOURCE_DIR}/docs/tables.py --check ${PROJECT_BINARY_DIR})
penstock_sanitized_test(docs_options)
penstock_thorough(TESTS docs_options)

# The examples on pages about connectors need all of these libraries.
set(pages learn/streams learn/back-pressure learn/errors learn/workers learn/dashboard
          do/commits do/finite-jobs do/testing do/loops do/distributed-streams do/futures do/task-problems do/request-server do/graphs
          do/images-and-arrays do/detector-frames do/models-and-batches do/event-time do/keyed-state do/keys
          learn/batches-and-totals do/top-keys do/retries-and-timeouts do/gpus-and-resources do/large-values
          do/own-sinks do/worker-processes look-up/extensions look-up/tasks look-up/differences
          operate/services operate/compose operate/cluster-managers look-up/worker-process)
set(connectors)
if(PENSTOCK_BUILD_CONNECTORS)
  set(connectors penstock::net penstock::kafka penstock::mqtt)
  list(APPEND pages do/connectors)
endif()

set(formats)
if(TARGET penstock_formats)
  set(formats penstock::formats)
  list(APPEND pages learn/files learn/windows do/records do/bad-rows-and-hot-keys)
endif()

if(TARGET penstock_parquet)
  list(APPEND formats penstock::parquet)
  list(APPEND pages do/parquet)
endif()

set(persist)
if(TARGET penstock_persist)
  set(persist penstock::persist)
  list(APPEND pages learn/surviving-a-crash do/changing-a-persisted-program do/own-nodes do/own-sources do/sweeps look-up/snapshots)
endif()

if(formats AND persist)
  list(APPEND pages do/datasets do/folders)
endif()

if(formats AND persist AND TARGET penstock_s3)
  list(APPEND formats penstock::s3)
  list(APPEND pages do/s3)
endif()

set(postgres)
if(persist AND connectors AND TARGET penstock_postgres)
  find_package(SQLite3 REQUIRED)
  set(postgres penstock::postgres ${penstock_sqlite})
  list(APPEND pages learn/whole-program do/exactly-once do/kafka do/reading-postgres do/writing-postgres
                    do/own-database operate/exchange operate/several-machines)
endif()

set(schemas)
if(postgres AND TARGET penstock_schemas)
  set(schemas penstock::schemas)
  list(APPEND pages do/follow-a-database)
endif()

set(snippets)
foreach(page IN LISTS pages)
  cmake_path(GET page FILENAME name)
  add_custom_command(
    OUTPUT ${name}.cpp
    COMMAND Python3::Interpreter ${PROJECT_SOURCE_DIR}/docs/snippets.py
            ${PROJECT_SOURCE_DIR}/docs/${page}.md ${name}.cpp
    DEPENDS ${PROJECT_SOURCE_DIR}/docs/${page}.md ${PROJECT_SOURCE_DIR}/docs/snippets.py
    VERBATIM)
  list(APPEND snippets ${name}.cpp)
endforeach()
penstock_test_program(docs_snippets run_snippets.cpp ${snippets})
target_link_libraries(docs_snippets PRIVATE penstock::penstock penstock::dashboard ${connectors} ${formats} ${persist} ${postgres} ${schemas})
if(connectors)
  target_compile_definitions(docs_snippets PRIVATE PENSTOCK_DOCS_CONNECTORS)
endif()
penstock_add_test(NAME docs_snippets COMMAND docs_snippets)
set_tests_properties(docs_snippets PROPERTIES PROCESSORS 2)
penstock_sanitized_test(docs_snippets)

# Compiled but not linked, because the examples use functions that are only declared.
add_library(docs_examples OBJECT header_examples.cpp node_examples.cpp client_examples.cpp time_examples.cpp)
if(connectors)
  target_sources(docs_examples PRIVATE connector_examples.cpp)
endif()
if(formats)
  target_sources(docs_examples PRIVATE record_examples.cpp)
endif()
if(TARGET penstock_parquet)
  target_sources(docs_examples PRIVATE parquet_examples.cpp)
endif()
if(persist)
  target_sources(docs_examples PRIVATE persist_examples.cpp)
endif()
if(postgres)
  target_sources(docs_examples PRIVATE database_examples.cpp)
endif()
if(schemas)
  target_sources(docs_examples PRIVATE schema_examples.cpp)
endif()
target_link_libraries(docs_examples PRIVATE penstock_warnings penstock::penstock penstock_worker ${connectors} ${formats} ${persist} ${postgres})
set_target_properties(docs_examples PROPERTIES UNITY_BUILD OFF POSITION_INDEPENDENT_CODE OFF)
penstock_compile_quickly(docs_examples program_header)
# The precompiled header needs -fPIE. With -flto, the compiler generates no machine code.
target_compile_options(docs_examples PRIVATE -O0 -g0 -Wno-unused -fPIE -flto)
penstock_thorough(TESTS docs_snippets TARGETS docs_snippets docs_examples)
