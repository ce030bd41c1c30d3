# Defines the programs that run.sh has described, each in a folder of its own, and the precompiled headers that they share.
file(GLOB descriptions ${PROJECT_BINARY_DIR}/programs/.builds/*/description)
if(NOT descriptions)
  return()
endif()

# Only targets with the same options can share a precompiled header.
function(penstock_run_target name)
  add_executable(${name} EXCLUDE_FROM_ALL ${ARGN})
  target_link_libraries(${name} PRIVATE penstock::runtime)
  # A profile needs -g1 for lines and inlined functions. Some components add -pthread and NOMINMAX.
  target_compile_options(${name} PRIVATE -g1 -DNDEBUG -pthread -DNOMINMAX
                         $<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=1048576>)
  # ccache does not store files that use a precompiled header.
  set_target_properties(${name} PROPERTIES UNITY_BUILD OFF CXX_COMPILER_LAUNCHER "")
  penstock_fast_linker(${name} gold)  # these programs have no options of their own
endfunction()

file(CONFIGURE OUTPUT programs/.builds/empty_main.cpp CONTENT "int main() {}\n")
foreach(header penstock runtime)
  penstock_run_target(run-header-${header} ${PROJECT_BINARY_DIR}/programs/.builds/empty_main.cpp)
  target_include_directories(run-header-${header} PRIVATE ${PROJECT_SOURCE_DIR}/client/include)
  target_precompile_headers(run-header-${header} PRIVATE <penstock/${header}.hpp>)
  set_target_properties(run-header-${header} PROPERTIES RUNTIME_OUTPUT_DIRECTORY programs/.builds)
endforeach()

foreach(description IN LISTS descriptions)
  cmake_path(GET description PARENT_PATH folder)
  add_subdirectory(${CMAKE_CURRENT_LIST_DIR}/program ${folder})
endforeach()
