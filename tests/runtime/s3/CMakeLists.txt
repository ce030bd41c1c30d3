# Tests S3 with real servers and mocks: see tests/s3_servers.sh. Arrow's Python has boto3.
if(NOT TARGET penstock::s3 OR NOT PENSTOCK_ARROW_PYTHON)
  return()
endif()
penstock_folder_is_extended()

# penstock_s3_test(NAME SCRIPT ARGUMENTS...) defines the test s3_NAME.
function(penstock_s3_test name script)
  penstock_add_test(NAME s3_${name} COMMAND ${PENSTOCK_ARROW_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${ARGN})
  set_tests_properties(s3_${name} PROPERTIES LABELS integration SKIP_RETURN_CODE 77)
  penstock_sanitized_test(s3_${name})
endfunction()

add_library(s3_tool_code OBJECT tool.cpp)
target_include_directories(s3_tool_code PRIVATE ${PROJECT_SOURCE_DIR})
target_compile_options(s3_tool_code PRIVATE -O0)
target_link_libraries(s3_tool_code PRIVATE penstock::s3 penstock_warnings)

penstock_program(s3_tool $<TARGET_OBJECTS:s3_tool_code>)
target_link_libraries(s3_tool PRIVATE penstock::s3)
foreach(name servers answers credentials settings signatures)
  penstock_s3_test(store_${name} ${name}_test.py $<TARGET_FILE:s3_tool>)
endforeach()

if(TARGET penstock::parquet)
  foreach(libraries "parquet;s3" "s3;parquet")
    list(GET libraries 0 first)
    list(TRANSFORM libraries PREPEND penstock::)
    penstock_program(s3_with_${first}_first $<TARGET_OBJECTS:s3_tool_code>)
    target_link_libraries(s3_with_${first}_first PRIVATE -Wl,--no-as-needed ${libraries})
    penstock_s3_test(with_${first}_first arrow_test.py $<TARGET_FILE:s3_with_${first}_first>)
  endforeach()
endif()

if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/jobs/CMakeLists.txt)
  add_subdirectory(jobs)
endif()
