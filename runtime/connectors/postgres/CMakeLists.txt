# PostgreSQL, with libpq. Public headers do not include its headers.
# It is built if libpq and penstock::formats are there. -DPENSTOCK_BUILD_POSTGRES=ON requires them, and OFF leaves it out.
if(DEFINED PENSTOCK_BUILD_POSTGRES AND NOT PENSTOCK_BUILD_POSTGRES)
  return()
endif()
find_package(PostgreSQL QUIET)
if(NOT PostgreSQL_FOUND OR NOT TARGET penstock_formats)
  if(PENSTOCK_BUILD_POSTGRES)
    message(FATAL_ERROR "penstock::postgres needs libpq and penstock::formats")
  endif()
  message(STATUS "libpq or penstock::formats not found: penstock::postgres is not built")
  return()
endif()

penstock_connector(postgres
  base_table.cpp
  column_type.cpp
  connection.cpp
  conversion.cpp
  from_postgres.cpp
  hosts.cpp
  row_search.cpp
  row_writer.cpp
  source/equal_positions.cpp
  source/outages.cpp
  source/position_filter.cpp
  source/progress.cpp
  source/query.cpp
  source/result_cursor.cpp
  source/selection.cpp
  source/storage.cpp
  source/texts.cpp
  state/copy_membership.cpp
  state/generations.cpp
  state/handover.cpp
  state/lock.cpp
  state/mail.cpp
  state/namesakes.cpp
  state/pages.cpp
  state/read_letters.cpp
  state/session.cpp
  state/store.cpp
  state/tables.cpp
  table.cpp
  time_text.cpp
  to_postgres.cpp
  value_reader.cpp
  value_writer.cpp
  values.cpp)
target_link_libraries(penstock_postgres PUBLIC penstock_formats PRIVATE PostgreSQL::PostgreSQL absl::time absl::strings)
# persist() refers to the store only weakly, which takes nothing out of a static library.
target_link_options(penstock_postgres INTERFACE -Wl,--undefined=penstock_state_server)
