# CSV, JSON Lines and compressed files. Public headers include none of the libraries that it uses.
# It is built if they are found. -DPENSTOCK_BUILD_FORMATS=ON requires them, and OFF leaves it out.
set(wanted QUIET)
if(PENSTOCK_BUILD_FORMATS)
  set(wanted REQUIRED)
elseif(DEFINED PENSTOCK_BUILD_FORMATS)
  return()
endif()
foreach(package simdjson FastFloat ZLIB PkgConfig)
  find_package(${package} ${wanted})
  if(NOT ${package}_FOUND)
    message(STATUS "${package} not found: penstock::formats is not built")
    return()
  endif()
endforeach()
pkg_check_modules(penstock_libzstd ${wanted} IMPORTED_TARGET GLOBAL libzstd)
if(NOT penstock_libzstd_FOUND)
  message(STATUS "libzstd not found: penstock::formats is not built")
  return()
endif()

penstock_public_library(penstock_formats
  cells.cpp
  column_binding.cpp
  dead_letter_file.cpp
  decompressors.cpp
  folder_columns.cpp
  names.cpp
  numbers.cpp
  record_error.cpp
  record_file.cpp
  record_text.cpp
  spelling.cpp
  time_format.cpp
  times.cpp
  csv/columns.cpp
  csv/doubts.cpp
  csv/from_csv.cpp
  csv/parser_layout.cpp
  csv/file_evidence.cpp
  csv/header.cpp
  csv/plain_columns.cpp
  csv/plain_rows.cpp
  csv/rows.cpp
  csv/separator.cpp
  csv/settings.cpp
  csv/to_csv.cpp
  json/array_items.cpp
  json/from_jsonl.cpp
  json/keys.cpp
  json/mending.cpp
  json/number_texts.cpp
  json/parts.cpp
  json/private_simdjson.cpp
  json/invalid_texts.cpp
  json/reader.cpp
  json/writer.cpp
  rolled/dataset.cpp
  rolled/dataset_state.cpp
  rolled/disk.cpp
  rolled/disk_publisher.cpp
  rolled/lines.cpp
  rolled/object_publisher.cpp
  rolled/open_parts.cpp
  rolled/output.cpp
  rolled/path_pattern.cpp
  rolled/publisher.cpp
  rolled/round.cpp
  rolled/row_runs.cpp
  rolled/spool.cpp)
target_include_directories(penstock_formats PUBLIC
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:include>)
target_link_libraries(penstock_formats
  PUBLIC penstock_runtime
  PRIVATE $<BUILD_INTERFACE:FastFloat::fast_float> ZLIB::ZLIB PkgConfig::penstock_libzstd
          absl::time absl::strings)
get_target_property(simdjson_type simdjson::simdjson TYPE)
if(simdjson_type STREQUAL "SHARED_LIBRARY")  # see json/private_simdjson.hpp
  target_include_directories(penstock_formats SYSTEM PRIVATE
    $<TARGET_PROPERTY:simdjson::simdjson,INTERFACE_INCLUDE_DIRECTORIES>)
  target_compile_definitions(penstock_formats PRIVATE $<TARGET_PROPERTY:simdjson::simdjson,INTERFACE_COMPILE_DEFINITIONS>
    PENSTOCK_SHARED_SIMDJSON="$<TARGET_SONAME_FILE:simdjson::simdjson>"
    PENSTOCK_SIMDJSON_NAME="$<TARGET_SONAME_FILE_NAME:simdjson::simdjson>")
  # The objects of the library have other type names than the inline code expects. The option must follow those of
  # penstock_warnings, and a target's own options come first.
  add_library(penstock_without_vptr_check INTERFACE)
  target_compile_options(penstock_without_vptr_check INTERFACE -fno-sanitize=vptr)
  target_link_libraries(penstock_formats PRIVATE $<BUILD_INTERFACE:penstock_without_vptr_check>)
  # For programs that call simdjson themselves.
  target_link_libraries(penstock_formats INTERFACE
    -Wl,--push-state,--as-needed,$<TARGET_LINKER_FILE:simdjson::simdjson>,--pop-state)
else()
  target_link_libraries(penstock_formats PRIVATE simdjson::simdjson)
endif()
# Lets from_textfile() decompress, also in a program that uses nothing else of this library.
target_link_options(penstock_formats INTERFACE -Wl,--undefined=penstock_new_decompressor)
set_target_properties(penstock_formats PROPERTIES EXPORT_NAME formats)
add_library(penstock::formats ALIAS penstock_formats)
