# Tests workers that an engine places. The tests with real engines run only with `ctest -C engines`: see engines.sh.
penstock_test_program(checked_stream checked_stream.cpp)
target_link_libraries(checked_stream PRIVATE penstock::penstock)

# Defines a test for each function of NAME_test.py whose parameter is `cluster`.
function(penstock_engine_tests name label python)
  set(script ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${script})
  file(STRINGS ${script} cases REGEX "^def .*\\(cluster\\):")
  list(TRANSFORM cases REPLACE "^def (.*)\\(cluster\\):" "\\1")
  foreach(case IN LISTS cases)
    add_test(NAME ${name}.${case} COMMAND ${python} ${script} ${PROJECT_BINARY_DIR} ${case} ${ARGN})
    set_tests_properties(${name}.${case} PROPERTIES LABELS ${label} TIMEOUT 300 SKIP_RETURN_CODE 77)
    if(name STREQUAL "docker")
      set_tests_properties(${name}.${case} PROPERTIES FIXTURES_REQUIRED images RESOURCE_LOCK docker)
    endif()
    penstock_sanitized_test(${name}.${case})
  endforeach()
endfunction()

penstock_engine_tests(through integration Python3::Interpreter)
penstock_engine_tests(tls integration Python3::Interpreter)
penstock_engine_tests(access integration Python3::Interpreter)
if(TARGET example_billing)
  penstock_engine_tests(copies thorough Python3::Interpreter)
endif()
foreach(name slurm docker python files)
  penstock_engine_tests(${name} engines python3 CONFIGURATIONS engines)  # Python of the virtual environment in PATH
endforeach()
