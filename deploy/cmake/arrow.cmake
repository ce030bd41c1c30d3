# penstock_find_arrow(MAJOR FOLDERS...) defines penstock::arrow if it finds libparquet. MAJOR is its version, or empty for any
# from 25 on. A folder is a virtual environment with pyarrow, or that package itself. Arrow's own CMake package comes last.
# The target has the properties ARROW_MAJOR and ARROW_FOLDER. The installed package uses this file too.
function(penstock_find_arrow wanted)
  if(TARGET penstock::arrow)
    return()
  endif()
  foreach(root IN LISTS ARGN)
    file(GLOB found "${root}/libparquet.so.${wanted}*" "${root}/lib*/python3*/site-packages/pyarrow/libparquet.so.${wanted}*")
    if(found)
      break()
    endif()
  endforeach()

  set(headers "")
  set(options "")
  if(found MATCHES "^([^;]*)/libparquet\\.so\\.(([0-9]+)[0-9][0-9])")
    set(folder ${CMAKE_MATCH_1})
    set(major ${CMAKE_MATCH_3})
    set(libraries ${folder}/libparquet.so.${CMAKE_MATCH_2} ${folder}/libarrow.so.${CMAKE_MATCH_2})
    set(headers ${folder}/include)
    # This libparquet exports most of its own libcrypto. TLS works only if the system's is loaded first, and the linker gets
    # options before all libraries.
    find_library(PENSTOCK_LIBCRYPTO NAMES libcrypto.so libcrypto.so.3)
    if(PENSTOCK_LIBCRYPTO)
      set(options -Wl,--push-state,--no-as-needed,${PENSTOCK_LIBCRYPTO},--pop-state)
    endif()
  else()
    find_package(Parquet ${wanted} QUIET CONFIG HINTS ${ARGN})
    if(NOT TARGET Parquet::parquet_shared)
      return()
    endif()
    set(folder ${Parquet_DIR})
    set(major ${Parquet_VERSION_MAJOR})
    set(libraries Parquet::parquet_shared)
  endif()
  if(major LESS 25)
    message(STATUS "Arrow ${major} in ${folder} is too old for penstock::parquet")
    return()
  endif()

  add_library(penstock::arrow INTERFACE IMPORTED GLOBAL)
  set_target_properties(penstock::arrow PROPERTIES
    INTERFACE_LINK_LIBRARIES "${libraries}" INTERFACE_INCLUDE_DIRECTORIES "${headers}" INTERFACE_LINK_OPTIONS "${options}"
    ARROW_MAJOR ${major} ARROW_FOLDER "${folder}")
endfunction()
