# Functions that define targets. They link one INTERFACE target with the options for warnings and sanitizers, so that
# nothing is set globally.
add_library(penstock_warnings INTERFACE)
target_compile_options(penstock_warnings INTERFACE
  -Wall -Wextra -Wshadow -Wnon-virtual-dtor -Wno-missing-field-initializers
  # GCC 12 reports false overlaps in "text" + std::to_string(...).
  $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized -Wno-subobject-linkage -Wno-restrict>
  # GCC collects no garbage in its first GiB of memory, and compiles faster.
  $<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=1048576>
  # The libraries need exact arithmetic, also in a parent project that has -ffast-math.
  -fno-fast-math
  # A program that is built in two folders must have the same build-id in both. Otherwise workers refuse its tasks.
  -ffile-prefix-map=${CMAKE_SOURCE_DIR}=.)
if(PENSTOCK_SANITIZE)
  set(penstock_sanitizer_options -fsanitize=${PENSTOCK_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  target_compile_options(penstock_warnings INTERFACE ${penstock_sanitizer_options})
  # The sources ask for GCC's macros, which clang 16 does not define.
  if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND PENSTOCK_SANITIZE MATCHES "address|thread")
    string(TOUPPER ${CMAKE_MATCH_0} sanitizer)
    target_compile_definitions(penstock_warnings INTERFACE __SANITIZE_${sanitizer}__=1)
  endif()
  target_link_options(penstock_warnings INTERFACE -fsanitize=${PENSTOCK_SANITIZE})
endif()

# CMake 4.3 renames this target and warns of the old name.
set(penstock_sqlite SQLite3::SQLite3)
if(CMAKE_VERSION VERSION_LESS 4.3)
  set(penstock_sqlite SQLite::SQLite3)
endif()

# penstock_library(NAME SOURCES...) defines a static library.
function(penstock_library name)
  add_library(${name} STATIC ${ARGN})
  target_link_libraries(${name} PRIVATE $<BUILD_INTERFACE:penstock_warnings>)
  # Private headers are included with their path: "scheduler/core/core.hpp".
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR})
  # The marker needs the code of each source in one section.
  target_compile_options(${name} PRIVATE "SHELL:-include proto/globals/library_marker.hpp" -fno-function-sections -fno-data-sections)
endfunction()

# Defines a static library whose symbols are visible to shared libraries that the program loads.
function(penstock_public_library name)
  penstock_library(${name} ${ARGN})
  set_target_properties(${name} PROPERTIES CXX_VISIBILITY_PRESET default)
endfunction()

function(penstock_program name)
  add_executable(${name} ${ARGN})
  target_link_libraries(${name} PRIVATE $<BUILD_INTERFACE:penstock_warnings>)
  target_include_directories(${name} PRIVATE ${PROJECT_SOURCE_DIR})
endfunction()
