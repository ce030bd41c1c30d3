# Tests whole jobs that read and write objects, and compares their results with those of DuckDB.
if(NOT TARGET penstock::parquet OR NOT TARGET penstock::persist OR NOT PENSTOCK_BUILD_CLUSTER OR NOT PENSTOCK_ARROW_PYTHON)
  return()
endif()
penstock_folder_is_extended()

function(penstock_s3_job_test name)
  add_test(NAME s3_${name} COMMAND ${PENSTOCK_ARROW_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py ${ARGN})
  set_tests_properties(s3_${name} PROPERTIES LABELS integration TIMEOUT 900 PROCESSORS 2)
  penstock_sanitized_test(s3_${name})
endfunction()

penstock_test_program(s3_job job.cpp)
target_link_libraries(s3_job PRIVATE penstock::penstock penstock::parquet penstock::persist penstock::s3)
foreach(name input output kills)
  penstock_s3_job_test(${name} $<TARGET_FILE:s3_job>)
endforeach()
penstock_s3_job_test(both_storages ${PROJECT_BINARY_DIR}/tests)
