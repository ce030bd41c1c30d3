# Shortens the time from an edit of a program to its next start. The installed package includes this file too.

# penstock_fast_linker(TARGET [LINKERS...]) links with mold, or else with one of LINKERS, if the compiler can start it and
# the project has chosen no linker. gold is no default: with -static-libstdc++, std::cout would print nothing.
function(penstock_fast_linker target)
  get_target_property(options ${target} LINK_OPTIONS)
  if(CMAKE_LINKER_TYPE OR "${CMAKE_CXX_FLAGS} ${CMAKE_EXE_LINKER_FLAGS} ${options}" MATCHES "-fuse-ld=|--ld-path=")
    return()
  endif()
  foreach(linker mold ${ARGN})
    # The answer is not cached, because a linker may be installed or removed later.
    execute_process(COMMAND ${CMAKE_CXX_COMPILER} -fuse-ld=${linker} -Wl,--version
                    RESULT_VARIABLE status OUTPUT_QUIET ERROR_QUIET)
    if(status EQUAL 0)
      target_link_options(${target} PRIVATE -fuse-ld=${linker})
      break()
    endif()
  endforeach()
  # mold writes into the existing file. That would change its hard links, and on Linux 6.11 also a running program.
  get_target_property(folder ${target} BINARY_DIR)
  get_target_property(type ${target} TYPE)
  if(folder STREQUAL CMAKE_CURRENT_BINARY_DIR AND type STREQUAL "EXECUTABLE")
    add_custom_command(TARGET ${target} PRE_LINK COMMAND rm -f $<TARGET_FILE:${target}> VERBATIM)
  endif()
endfunction()

# penstock_fast_rebuild(TARGET) also precompiles <penstock/penstock.hpp>, or <penstock/runtime.hpp> for a target without
# the cluster. Each C++ source of the target then begins with that header.
function(penstock_fast_rebuild target)
  set(header $<IF:$<BOOL:$<TARGET_PROPERTY:PENSTOCK_HAS_CLIENT>>,penstock,runtime>.hpp)
  target_precompile_headers(${target} PRIVATE "$<$<COMPILE_LANGUAGE:CXX>:<penstock/${header}$<ANGLE-R>>")
  # GCC collects no garbage in its first GiB of memory, and compiles faster.
  target_compile_options(${target} PRIVATE $<$<COMPILE_LANG_AND_ID:CXX,GNU>:--param=ggc-min-heapsize=1048576>)
  penstock_fast_linker(${target})
endfunction()
