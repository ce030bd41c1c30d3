# The client library: the connection to a cluster, futures and distributed streams.
add_subdirectory(core)

penstock_public_library(penstock_client
  as_completed.cpp
  bring.cpp
  call_arguments.cpp
  cell.cpp
  client.cpp
  driver.cpp
  driver_dependencies.cpp
  driver_options.cpp
  driver_plans.cpp
  driver_tasks.cpp
  driver_waits.cpp
  fetcher.cpp
  first_settled.cpp
  own_program.cpp
  plans.cpp
  processes/repeated_calls.cpp
  processes/tenants.cpp
  published.cpp
  run_cells.cpp
  run_task.cpp
  set_up.cpp
  show_progress.cpp
  task_error.cpp
  task_options.cpp
  wait_for_workers.cpp
  wait_log.cpp
  wire.cpp
  blocks/block_output.cpp
  blocks/block_results.cpp
  blocks/block_run.cpp
  blocks/block_values.cpp
  blocks/executor.cpp
  blocks/pipeline.cpp
  blocks/planner.cpp
  blocks/slow_paths.cpp
  blocks/split_files.cpp
  blocks/step_runner.cpp
  blocks/watermark_intervals.cpp
  ending/client_end.cpp
  ending/effects.cpp
  ending/end_wait.cpp
  ending/program_end.cpp
  ending/stream_end.cpp
  keyed/accumulate_tasks.cpp
  keyed/key_calls.cpp
  keyed/keyed_rounds.cpp
  keyed/keyed_run.cpp
  keyed/keyed_tasks.cpp
  keyed/remote_accumulate.cpp
  keyed/remote_keyed_accumulate.cpp
  keyed/round_tasks.cpp
  reduction/associativity.cpp
  reduction/constants.cpp
  reduction/tasks.cpp
  reduction/tree.cpp
  saved/entries.cpp
  saved/result_writer.cpp
  saved/saved_keys.cpp
  saved/saved_results.cpp
  streams/batch_call.cpp
  streams/in_order.cpp
  streams/inner_watermarks.cpp
  streams/key_order.cpp
  streams/loose_end.cpp
  streams/ordered_queue.cpp
  streams/outage_waits.cpp
  streams/outages.cpp
  streams/pacer.cpp
  streams/remote_batches.cpp
  streams/remote_join.cpp
  streams/remote_nodes.cpp
  streams/remote_rows.cpp
  streams/remote_stream.cpp
  streams/room.cpp
  streams/saved_elements.cpp
  streams/scatter.cpp
  streams/scatter_gate.cpp
  streams/steps/function_step.cpp
  streams/steps/queue_steps.cpp
  streams/steps/table_step.cpp
  streams/steps/window_steps.cpp
  streams/stream_reports.cpp
  streams/ticket.cpp
  streams/unfinished_elements.cpp
  streams/unneeded.cpp
  verify/comparison.cpp
  verify/task_text.cpp
  verify/verifier.cpp)
target_include_directories(penstock_client PUBLIC
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:include>)
target_link_libraries(penstock_client
  PUBLIC penstock_runtime absl::status
  PRIVATE penstock_client_core penstock_globals penstock_profile penstock_transport spdlog::spdlog ${CMAKE_DL_LIBS}
          penstock_worker)  # see own_program.cpp
# penstock_fast_rebuild() asks for this property, which each target inherits from the libraries that it links.
set_target_properties(penstock_client PROPERTIES COMPATIBLE_INTERFACE_BOOL PENSTOCK_HAS_CLIENT INTERFACE_PENSTOCK_HAS_CLIENT ON)

add_subdirectory(local)
