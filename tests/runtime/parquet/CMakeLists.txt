# Tests Parquet together with pyarrow, pandas, DuckDB and Polars: see `deploy/install-arrow.sh --tests`.
if(NOT TARGET penstock::parquet OR NOT TARGET penstock::persist OR NOT PENSTOCK_ARROW_PYTHON)
  return()
endif()
penstock_folder_is_extended()

function(penstock_parquet_test name program)
  penstock_add_test(NAME parquet_${name}
                    COMMAND ${PENSTOCK_ARROW_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py $<TARGET_FILE:${program}>)
  set_tests_properties(parquet_${name} PROPERTIES LABELS integration)
  penstock_sanitized_test(parquet_${name})
endfunction()

penstock_test_program(parquet_tool tool.cpp)
target_link_libraries(parquet_tool PRIVATE penstock::parquet penstock::persist)
foreach(name reading writing datasets packed)
  penstock_parquet_test(${name} parquet_tool)
endforeach()

penstock_test_program(parquet_seek seek.cpp)
target_link_libraries(parquet_seek PRIVATE penstock::parquet penstock::arrow)
penstock_parquet_test(seeking parquet_seek)

if(PENSTOCK_BUILD_CLUSTER)
  penstock_test_program(parquet_on_workers on_workers.cpp)
  target_link_libraries(parquet_on_workers PRIVATE penstock::penstock penstock::parquet penstock::persist)
  penstock_parquet_test(workers parquet_on_workers)
  penstock_test_program(any_order_job any_order.cpp)
  target_link_libraries(any_order_job PRIVATE penstock::penstock penstock::parquet penstock::persist)
  penstock_parquet_test(any_order any_order_job)

  penstock_test_program(jobs_answers ../../bench/jobs/main.cpp)
  target_link_libraries(jobs_answers PRIVATE penstock::penstock penstock::parquet penstock::persist)
  penstock_add_test(NAME jobs_answers COMMAND ${PENSTOCK_ARROW_PYTHON} -B ${PROJECT_SOURCE_DIR}/tests/bench/jobs/measure.py
                                              $<TARGET_FILE:jobs_answers> --check --scale 0.05)
  set_tests_properties(jobs_answers PROPERTIES LABELS integration PROCESSORS 2)
  penstock_sanitized_test(jobs_answers)
endif()

foreach(libraries "arrow;formats" "formats;arrow")
  list(GET libraries 0 first)
  list(TRANSFORM libraries PREPEND penstock::)
  set(name simdjson_with_${first}_first)
  penstock_test_program(${name} clash.cpp)
  target_link_libraries(${name} PRIVATE ${libraries})
  penstock_add_test(NAME ${name} COMMAND ${name})
  set_tests_properties(${name} PROPERTIES LABELS integration PASS_REGULAR_EXPRESSION "^arrow 2.5 .*'0.25' is not a whole")
endforeach()
