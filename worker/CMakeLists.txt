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
  line_tail.cpp
  link.cpp
  local_address.cpp
  log.cpp
  options.cpp
  orphans.cpp
  pinned_file.cpp
  process.cpp
  process_stat.cpp
  program_file.cpp
  program_host.cpp
  scheduler_address.cpp
  stop_requests.cpp
  stop_signals.cpp
  supervisor.cpp
  value_server.cpp
  value_store.cpp
  wire.cpp
  worker.cpp)
set_source_files_properties(options.cpp PROPERTIES
  COMPILE_DEFINITIONS PENSTOCK_VERSION="${PROJECT_VERSION}"
  COMPILE_OPTIONS -O0)  # saves half of the compile time of CLI11
target_include_directories(penstock_worker
  PUBLIC $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:include>)
target_link_libraries(penstock_worker
  PUBLIC penstock_runtime
  PRIVATE penstock_worker_core penstock_transport gRPC::grpc++ spdlog::spdlog fmt::fmt
          absl::status absl::statusor absl::strings Threads::Threads ${CMAKE_DL_LIBS})

penstock_program(penstock-worker main.cpp)
target_link_libraries(penstock-worker
  PRIVATE penstock_worker penstock_proto gRPC::grpc++ spdlog::spdlog fmt::fmt
          penstock_plugin_host)  # --load
