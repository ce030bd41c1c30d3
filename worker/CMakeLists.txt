add_subdirectory(core)

penstock_library(penstock_worker
  black_box.cpp
  child_process.cpp
  control_groups.cpp
  driver.cpp
  driver_status.cpp
  environment.cpp
  executor.cpp
  input_assembler.cpp
  launched.cpp
  launcher.cpp
  library_threads.cpp
  line_tail.cpp
  link.cpp
  local_address.cpp
  log.cpp
  orphans.cpp
  pinned_file.cpp
  process.cpp
  process_end.cpp
  process_stat.cpp
  program_file.cpp
  program_host.cpp
  scheduler_address.cpp
  stop_requests.cpp
  stop_signals.cpp
  supervisor.cpp
  surroundings.cpp
  task_threads.cpp
  value_server.cpp
  value_store.cpp
  wire.cpp
  worker.cpp)
target_include_directories(penstock_worker
  PUBLIC $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:include>)
target_link_libraries(penstock_worker
  PUBLIC penstock_runtime
  PRIVATE penstock_worker_core penstock_transport gRPC::grpc++ spdlog::spdlog fmt::fmt
          absl::status absl::statusor absl::strings Threads::Threads ${CMAKE_DL_LIBS})

penstock_library(penstock_worker_options options.cpp)
target_link_libraries(penstock_worker_options PUBLIC absl::statusor PRIVATE penstock_command_line penstock_runtime absl::strings)

penstock_program(penstock-worker main.cpp)
target_link_libraries(penstock-worker
  PRIVATE penstock_worker penstock_worker_options penstock_proto gRPC::grpc++ spdlog::spdlog fmt::fmt
          penstock_plugin_host)  # --load
