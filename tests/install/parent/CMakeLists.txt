# A project that contains Penstock's sources.
cmake_minimum_required(VERSION 3.25)
project(parent LANGUAGES CXX)
enable_testing()

function(get_settings result)
  set(all ${CMAKE_BUILD_TYPE} ${CMAKE_CXX_FLAGS} ${CMAKE_CXX_STANDARD} ${CMAKE_EXE_LINKER_FLAGS} ${BUILD_SHARED_LIBS}
          ${CMAKE_CXX_VISIBILITY_PRESET} ${CMAKE_POSITION_INDEPENDENT_CODE} ${CMAKE_INSTALL_PREFIX}
          ${CMAKE_UNITY_BUILD})
  set(${result} "${all}" PARENT_SCOPE)
endfunction()

get_settings(before)
if(FETCH)
  include(FetchContent)
  FetchContent_Declare(penstock GIT_REPOSITORY ${FETCH} GIT_TAG main)
  FetchContent_MakeAvailable(penstock)
else()
  add_subdirectory(${PENSTOCK_SOURCE} penstock)
endif()
get_settings(after)
if(NOT before STREQUAL after)
  message(FATAL_ERROR "Penstock changed the settings of its parent from '${before}' to '${after}'")
endif()

add_executable(parent ${PENSTOCK_SOURCE}/tests/install/consumer/local.cpp)
target_link_libraries(parent PRIVATE penstock::runtime)
penstock_fast_rebuild(parent)
if(PENSTOCK_BUILD_CLUSTER)
  add_executable(first ${PENSTOCK_SOURCE}/examples/first/main.cpp)
  target_link_libraries(first PRIVATE penstock::penstock)
endif()
