# Runs a graph with every node for minutes, and checks results and memory. The test is a short run.
penstock_program(soak main.cpp plain.cpp stateful.cpp joins.cpp windows.cpp timed.cpp awaiting.cpp failing.cpp
                 changing.cpp)
target_link_libraries(soak PRIVATE penstock_runtime)
add_test(NAME soak_short COMMAND soak --elements 1000000)
set_tests_properties(soak_short PROPERTIES TIMEOUT 300 PROCESSORS 2)
penstock_sanitized_test(soak_short)
penstock_thorough(TESTS soak_short TARGETS soak)

if(NOT PENSTOCK_BUILD_CLUSTER)
  return()
endif()
# The same for stored values, in client, scheduler and workers. The test is a short run, too.
penstock_program(soak_values values.cpp)
target_link_libraries(soak_values PRIVATE penstock::penstock)
if(PENSTOCK_SANITIZE)
  set(elements 50000)
else()
  set(elements 150000)
endif()
add_test(NAME soak_values COMMAND soak_values --elements ${elements})
set_tests_properties(soak_values PROPERTIES LABELS integration TIMEOUT 600 PROCESSORS 2)
penstock_sanitized_test(soak_values)
penstock_thorough(TESTS soak_values TARGETS soak_values)
