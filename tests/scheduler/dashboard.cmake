# Tests of the dashboard, and a program that serves it with example data.
find_package(nlohmann_json REQUIRED)

penstock_test(dashboard_test LABEL unit
  SOURCES
    ${CMAKE_CURRENT_LIST_DIR}/dashboard_json_test.cpp
    ${CMAKE_CURRENT_LIST_DIR}/dashboard_metrics_test.cpp
    ${CMAKE_CURRENT_LIST_DIR}/dashboard_server_test.cpp
  LIBRARIES penstock_dashboard nlohmann_json::nlohmann_json absl::strings)
target_compile_definitions(dashboard_test PRIVATE PENSTOCK_SOURCE_DIR="${PROJECT_SOURCE_DIR}")

penstock_test_program(dashboard_preview ${CMAKE_CURRENT_LIST_DIR}/dashboard_preview.cpp)
target_link_libraries(dashboard_preview PRIVATE penstock_dashboard)

add_test(NAME dashboard_browser_test
  COMMAND Python3::Interpreter ${PROJECT_SOURCE_DIR}/tests/integration/dashboard_browser_test.py
          --serve $<TARGET_FILE:dashboard_preview>)
set_tests_properties(dashboard_browser_test PROPERTIES LABELS browser TIMEOUT 120 PROCESSORS 2)
