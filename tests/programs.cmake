# Most of the time of test.sh goes into compiling programs that run for less than a second. So debug builds compile
# them without optimisation and with a precompiled header, and link them with mold if it is installed. That applies to
# GCC without a sanitizer, and to clang with one. Fuzz targets run for a long time.
set(usual_compiler GNU)
if(PENSTOCK_SANITIZE)
  set(usual_compiler Clang)
endif()
if(CMAKE_BUILD_TYPE STREQUAL "Debug" AND CMAKE_CXX_COMPILER_ID STREQUAL usual_compiler AND NOT PENSTOCK_SANITIZE MATCHES "fuzzer")
  add_library(penstock_quick INTERFACE)
  # Some libraries add the last two options, so the precompiled headers need them too.
  target_compile_options(penstock_quick INTERFACE -O0 $<$<CXX_COMPILER_ID:GNU>:-ffold-simple-inlines> -pthread -DNOMINMAX)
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

# The unit tests spend little time in these libraries, so optimising them with sanitizers would take longer than it saves.
option(PENSTOCK_TEST_UNITS_ONLY "Do not optimise the libraries that only the other tests need to be fast" OFF)
foreach(name client stream_dashboard scheduler scheduler_options dashboard worker worker_options proto transport command_line
             net kafka mqtt schemas postgres parquet s3)
  if(PENSTOCK_TEST_UNITS_ONLY AND TARGET penstock_${name})
    target_compile_options(penstock_${name} PRIVATE -O0)
  endif()
endforeach()

# clang compiles the GoogleTest programs in half of the time. The compiler of the project still compiles the libraries
# and all other programs.
set(PENSTOCK_TEST_CLANG "" CACHE STRING "The clang++ that compiles most GoogleTest programs in a debug build")
if(PENSTOCK_TEST_CLANG AND TARGET penstock_quick AND PENSTOCK_MOLD)
  set(penstock_use_clang ${CMAKE_CURRENT_LIST_DIR}/support/use_clang.sh ${PENSTOCK_TEST_CLANG})
  set_target_properties(test_header PROPERTIES CXX_COMPILER_LAUNCHER "${penstock_use_clang}")
  target_precompile_headers(test_header PRIVATE <tests/support/instances.hpp>)

  # The functions of the precompiled header are compiled once, and optimised, which also makes the tests run faster.
  set(header ${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/test_header.dir/cmake_pch.hxx${CMAKE_PCH_EXTENSION})
  set(code ${CMAKE_CURRENT_BINARY_DIR}/test_header.o)
  add_custom_command(OUTPUT ${code} DEPENDS ${header} VERBATIM
    COMMAND ${PENSTOCK_TEST_CLANG} -O1 -fPIE -ffunction-sections -fdata-sections ${penstock_sanitizer_options} -c ${header} -o ${code})
  add_custom_target(test_header_object DEPENDS ${code})
  penstock_library(test_header_code support/asio_names.cpp)
  target_link_libraries(test_header_code PRIVATE penstock_asio)
  add_dependencies(test_header_code test_header_object)
  set_target_properties(test_header_code PROPERTIES INTERFACE_LINK_DEPENDS ${code} CXX_COMPILER_LAUNCHER "${penstock_use_clang}")
  # Unused functions must be removed, because they may call a library that the program does not link.
  target_link_options(test_header_code INTERFACE ${code} LINKER:--gc-sections)
  target_link_options(test_header PRIVATE LINKER:--unresolved-symbols=ignore-all)  # it never runs
endif()

# HEADER is program_header, or test_header for programs with GoogleTest.
function(penstock_compile_quickly name header)
  if(TARGET penstock_quick)
    target_link_libraries(${name} PRIVATE penstock_quick)
    target_precompile_headers(${name} REUSE_FROM ${header})
  endif()
  if(penstock_use_clang AND header STREQUAL "test_header")
    set_target_properties(${name} PROPERTIES CXX_COMPILER_LAUNCHER "${penstock_use_clang}")
    target_link_libraries(${name} PRIVATE test_header_code)
  endif()
endfunction()

# penstock_test_program(NAME SOURCES...) defines a program that a test starts, and whose speed does not matter.
function(penstock_test_program name)
  penstock_program(${name} ${ARGN})
  penstock_compile_quickly(${name} program_header)
endfunction()
