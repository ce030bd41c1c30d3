add_subdirectory(core)

penstock_library(penstock_worker
  batches.cpp
  driver.cpp
  driver_outbound.cpp
  driver_snapshots.cpp
  driver_status.cpp
  driver_timeouts.cpp
  executor.cpp
  link.cpp
  log.cpp
  process.cpp
  process_end.cpp
  set_ups.cpp
  stop_requests.cpp
  task_snapshots.cpp
  task_threads.cpp
  wire.cpp
  worker.cpp
  crash/crash_handler.cpp
  crash/crash_text.cpp
  output/output_queue.cpp
  output/standard_streams.cpp
  output/task_output.cpp
  supervisor/child_start.cpp
  supervisor/launched.cpp
  supervisor/launcher.cpp
  supervisor/line_tail.cpp
  supervisor/orphans.cpp
  supervisor/own_processes.cpp
  supervisor/pinned_file.cpp
  supervisor/preload.cpp
  supervisor/program_file.cpp
  supervisor/program_host.cpp
  supervisor/scheduler_address.cpp
  supervisor/search_paths.cpp
  supervisor/supervisor.cpp
  supervisor/surroundings.cpp
  supervisor/uploaded_libraries.cpp
  system/black_box.cpp
  system/control_groups.cpp
  system/cpu_affinity.cpp
  system/environment.cpp
  system/heap_trimmer.cpp
  system/library_threads.cpp
  system/lifetime.cpp
  system/order_channel.cpp
  system/process_stat.cpp
  system/stop_signals.cpp
  values/input_assembler.cpp
  values/value_server.cpp
  values/value_store.cpp)
target_include_directories(penstock_worker
  PUBLIC $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:include>)
target_link_libraries(penstock_worker
  PUBLIC penstock_runtime
  PRIVATE penstock_worker_core penstock_globals penstock_profile penstock_transport gRPC::grpc++ spdlog::spdlog fmt::fmt
          absl::status absl::statusor absl::strings Threads::Threads ${CMAKE_DL_LIBS})

penstock_library(penstock_worker_options options.cpp)
target_link_libraries(penstock_worker_options PUBLIC absl::statusor PRIVATE penstock_command_line penstock_runtime absl::strings)

penstock_program(penstock-worker main.cpp system/ready_port.cpp)
target_link_libraries(penstock-worker
  PRIVATE penstock_worker penstock_worker_options penstock_proto gRPC::grpc++ spdlog::spdlog fmt::fmt
          penstock_plugin_host)  # --load
