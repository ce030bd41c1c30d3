# Most of the time of test.sh goes into compiling programs that run for less than a second. So debug builds with GCC
# compile them without optimisation and with a precompiled header, and link them with mold if it is installed.
# With a sanitizer, such programs would be too slow.
if(CMAKE_BUILD_TYPE STREQUAL "Debug" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND NOT PENSTOCK_SANITIZE)
  add_library(penstock_quick INTERFACE)
  # Some libraries add the last two options, so the precompiled headers need them too.
  target_compile_options(penstock_quick INTERFACE -O0 -ffold-simple-inlines -pthread -DNOMINMAX)
  target_include_directories(penstock_quick INTERFACE ${PROJECT_SOURCE_DIR}/client/include)
  target_link_libraries(penstock_quick INTERFACE penstock_runtime)
  find_program(PENSTOCK_MOLD mold)
  if(PENSTOCK_MOLD)
    target_link_options(penstock_quick INTERFACE -fuse-ld=mold)
  endif()

  # These are programs, because only targets with the same options can share a precompiled header.
  file(CONFIGURE OUTPUT empty_main.cpp CONTENT "int main() {}\n")
  foreach(name program_header test_header)
    penstock_program(${name} ${CMAKE_CURRENT_BINARY_DIR}/empty_main.cpp)
    target_link_libraries(${name} PRIVATE penstock_quick)
    target_precompile_headers(${name} PRIVATE <penstock/penstock.hpp> <asio/steady_timer.hpp> <asio/use_future.hpp>
                              <filesystem> <fstream> <numeric> <random> <set> <thread>)
  endforeach()
  target_link_libraries(test_header PRIVATE GTest::gmock)
  target_precompile_headers(test_header PRIVATE <gmock/gmock.h>)
endif()

# HEADER is program_header, or test_header for programs with GoogleTest.
function(penstock_compile_quickly name header)
  if(TARGET penstock_quick)
    target_link_libraries(${name} PRIVATE penstock_quick)
    target_precompile_headers(${name} REUSE_FROM ${header})
  endif()
endfunction()

# penstock_test_program(NAME SOURCES...) defines a program that a test starts, and whose speed does not matter.
function(penstock_test_program name)
  penstock_program(${name} ${ARGN})
  penstock_compile_quickly(${name} program_header)
endfunction()
