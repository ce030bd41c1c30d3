# The client library: the connection to a cluster, futures and distributed streams.
add_subdirectory(core)

penstock_public_library(penstock_client
  as_completed.cpp
  call_arguments.cpp
  cell.cpp
  client.cpp
  driver.cpp
  driver_tasks.cpp
  fetcher.cpp
  in_order.cpp
  ordered_queue.cpp
  own_program.cpp
  plans.cpp
  published.cpp
  remote_accumulate.cpp
  remote_join.cpp
  remote_nodes.cpp
  remote_stream.cpp
  scatter_gate.cpp
  stream_reports.cpp
  task_error.cpp
  task_options.cpp
  wait_log.cpp
  wire.cpp)
target_include_directories(penstock_client PUBLIC
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:include>)
target_link_libraries(penstock_client
  PUBLIC penstock_runtime absl::status
  PRIVATE penstock_client_core penstock_transport spdlog::spdlog)

add_subdirectory(local)
