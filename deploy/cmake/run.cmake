# Defines the program that run.sh builds. The options count only once, because its sources may be gone the next time.
list(GET PENSTOCK_RUN_SOURCES 0 name)
cmake_path(GET name STEM LAST_ONLY name)
list(TRANSFORM PENSTOCK_RUN_COMPONENTS PREPEND penstock:: OUTPUT_VARIABLE libraries)
add_executable(penstock-run EXCLUDE_FROM_ALL ${PENSTOCK_RUN_SOURCES})
target_link_libraries(penstock-run PRIVATE ${libraries})
target_compile_options(penstock-run PRIVATE -g1)  # for the inlined functions and the lines of a profile
set_target_properties(penstock-run PROPERTIES
  OUTPUT_NAME "${name}" RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/programs UNITY_BUILD OFF)
unset(PENSTOCK_RUN_SOURCES CACHE)
unset(PENSTOCK_RUN_COMPONENTS CACHE)
