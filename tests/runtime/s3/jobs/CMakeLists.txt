# Tests whole jobs that read and write objects, and compares their results with those of DuckDB.
if(NOT TARGET penstock::parquet OR NOT TARGET penstock::persist OR NOT PENSTOCK_BUILD_CLUSTER)
  return()
endif()
penstock_folder_is_extended()

penstock_test_program(s3_job job.cpp)
target_link_libraries(s3_job PRIVATE penstock::penstock penstock::parquet penstock::persist penstock::s3)
foreach(name input output kills)
  penstock_s3_test(${name} ${name}_test.py $<TARGET_FILE:s3_job>)
endforeach()
penstock_s3_test(both_storages both_storages_test.py ${PROJECT_BINARY_DIR}/tests)
set_tests_properties(s3_input s3_output s3_kills s3_both_storages PROPERTIES PROCESSORS 2)
penstock_allow_silence(1800 s3_input s3_output s3_kills s3_both_storages)
