# Streams, nodes, loops, and the encoding of values and functions. Does not use the network.
# penstock_runtime_headers has the options of every file that includes Penstock, in its libraries, programs and plug-ins.
add_library(penstock_runtime_headers INTERFACE)
target_compile_features(penstock_runtime_headers INTERFACE cxx_std_20)
target_compile_options(penstock_runtime_headers INTERFACE $<$<COMPILE_LANG_AND_ID:CXX,Clang>:${penstock_clang_options}>)
target_link_options(penstock_runtime_headers INTERFACE ${penstock_link_options})
set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated/$<CONFIG>)
target_include_directories(penstock_runtime_headers INTERFACE
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<BUILD_INTERFACE:${generated}> $<INSTALL_INTERFACE:include>)

# Records the macros with which the libraries are compiled, including those that a parent project sets. The object file of
# this target is the preprocessor's list of them.
file(CONFIGURE OUTPUT macros.cpp CONTENT "#include <penstock/detail/asio.hpp>\n")
add_library(penstock_macros OBJECT ${CMAKE_CURRENT_BINARY_DIR}/macros.cpp)
target_include_directories(penstock_macros PRIVATE include)
target_compile_definitions(penstock_macros PRIVATE PENSTOCK_RECORDS_SETTINGS)
target_compile_options(penstock_macros PRIVATE -E -dM -w $<$<CXX_COMPILER_ID:Clang>:${penstock_clang_options}>)
target_link_libraries(penstock_macros PRIVATE penstock_warnings penstock_asio_headers absl::config)
set_target_properties(penstock_macros PROPERTIES UNITY_BUILD OFF EXPORT_COMPILE_COMMANDS OFF CXX_COMPILER_LAUNCHER "")
set(penstock_settings_header ${generated}/penstock/detail/library_settings.hpp)
set(script ${PROJECT_SOURCE_DIR}/deploy/cmake/library_settings.cmake)
add_custom_command(OUTPUT ${penstock_settings_header} VERBATIM
  COMMAND ${CMAKE_COMMAND} -DMACROS=$<TARGET_OBJECTS:penstock_macros> -DOUTPUT=${penstock_settings_header} -P ${script}
  DEPENDS penstock_macros $<TARGET_OBJECTS:penstock_macros> ${script})
add_custom_target(penstock_settings DEPENDS ${penstock_settings_header})
add_dependencies(penstock_runtime_headers penstock_settings)
set(penstock_settings_header ${penstock_settings_header} PARENT_SCOPE)

penstock_public_library(penstock_asio loop/asio.cpp loop/other_asio.cpp)
set_source_files_properties(loop/other_asio.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON COMPILE_OPTIONS -fno-lto)
target_link_libraries(penstock_asio PUBLIC penstock_asio_headers PRIVATE ${CMAKE_DL_LIBS})

penstock_public_library(penstock_runtime
  base/log.cpp
  base/reconnect.cpp
  base/size.cpp
  base/stack.cpp
  base/utf8.cpp
  calls/batch_result.cpp
  calls/choices.cpp
  calls/lambda_location.cpp
  changes/burst.cpp
  changes/refusals.cpp
  changes/saving.cpp
  codec/class_layout.cpp
  codec/class_registry.cpp
  codec/container_settings.cpp
  codec/copied_text.cpp
  codec/decimal_units.cpp
  codec/decoder.cpp
  codec/exception_codec.cpp
  codec/payload.cpp
  codec/shared_objects.cpp
  codec/stable_hash.cpp
  codec/standard_errors.cpp
  exchange/exchange.cpp
  exchange/exchange_node.cpp
  exchange/incoming_mail.cpp
  exchange/letter.cpp
  exchange/outgoing_mail.cpp
  exchange/idle_watermark.cpp
  exchange/receiving.cpp
  exchange/sending.cpp
  files/background_call.cpp
  files/change_watch.cpp
  files/disk_file.cpp
  files/file_identity.cpp
  files/file_lister.cpp
  files/file_pattern.cpp
  files/file_version.cpp
  files/followed_file.cpp
  files/object_store.cpp
  files/open_object.cpp
  files/parallel_calls.cpp
  files/readable.cpp
  files/truncation.cpp
  graph/backlog.cpp
  graph/cycle_end.cpp
  graph/decoupled.cpp
  graph/delivery.cpp
  graph/description.cpp
  graph/downstreams.cpp
  graph/early_end.cpp
  graph/errors/attempts.cpp
  graph/errors/error_log.cpp
  graph/errors/error_origins.cpp
  graph/errors/missing_elements.cpp
  graph/errors/origins.cpp
  graph/errors/retries.cpp
  graph/errors/shortage.cpp
  graph/errors/wrong_results.cpp
  graph/graph.cpp
  graph/graph_hold.cpp
  graph/graph_end.cpp
  graph/graph_sources.cpp
  graph/input_end.cpp
  graph/node.cpp
  graph/node_files.cpp
  graph/node_life.cpp
  graph/node_meter.cpp
  graph/outlet_meter.cpp
  graph/partitions.cpp
  graph/probe.cpp
  graph/sequence/branch_order.cpp
  graph/sequence/sequence_plan.cpp
  graph/sequence/sequence_tracker.cpp
  graph/sequence/sequencer.cpp
  graph/sequence/sequencer_limits.cpp
  graph/shape.cpp
  graph/slow_path.cpp
  graph/source_throttle.cpp
  graph/tokens/token.cpp
  graph/tokens/token_run.cpp
  graph/tokens/token_set.cpp
  graph/topology/cycles.cpp
  graph/topology/edges.cpp
  graph/topology/table_paths.cpp
  graph/topology/timing.cpp
  graph/topology/topology.cpp
  graph/topology/viewed_input.cpp
  graph/topology/walk.cpp
  graph/unflushed.cpp
  graph/upstreams.cpp
  graph/waiter.cpp
  graph/watched_edges.cpp
  graph/watermarks.cpp
  graph/write_burst.cpp
  loop/blocking_threads.cpp
  loop/concurrency_check.cpp
  loop/coroutine.cpp
  loop/coroutine_pool.cpp
  loop/exit_status.cpp
  loop/interrupts.cpp
  loop/interval.cpp
  loop/loop.cpp
  loop/loop_domain.cpp
  loop/timers.cpp
  loop/virtual_loop.cpp
  monitor/element_json.cpp
  monitor/element_samples.cpp
  monitor/frequent_keys.cpp
  monitor/inner_nodes.cpp
  monitor/progress/job_figures.cpp
  monitor/progress/progress.cpp
  monitor/progress/progress_printer.cpp
  monitor/progress/progress_text.cpp
  monitor/row_counts.cpp
  monitor/state_reader.cpp
  monitor/watch.cpp
  nodes/batch_tokens.cpp
  nodes/batcher.cpp
  nodes/barrier_confirmations.cpp
  nodes/block_step.cpp
  nodes/encoding_sink.cpp
  nodes/exact_sum.cpp
  nodes/joins/join.cpp
  nodes/joins/join_pause.cpp
  nodes/joins/join_wait.cpp
  nodes/joins/unused_values.cpp
  nodes/joins/zip_gaps.cpp
  nodes/key_expiry.cpp
  nodes/row_choice.cpp
  nodes/sliding_aggregate.cpp
  nodes/sorted_window.cpp
  nodes/state_access.cpp
  nodes/table_load.cpp
  nodes/table_sweep.cpp
  nodes/text_file.cpp
  nodes/window_tokens.cpp
  outbox/commit_driver.cpp
  outbox/commit_phase.cpp
  outbox/marker.cpp
  outbox/outbox.cpp
  outbox/outbox_commits.cpp
  outbox/outbox_room.cpp
  outbox/commit_order.cpp
  outbox/sender.cpp
  process/child_process.cpp
  process/fork.cpp
  process/group_guard.cpp
  process/imports.cpp
  process/own_generator.cpp
  process/spawn.cpp
  run/run.cpp
  sources/blocks/block.cpp
  sources/blocks/read_ahead.cpp
  sources/blocks/text_blocks.cpp
  sources/runs/run_queue.cpp
  sources/runs/run_source.cpp
  sources/content_digest.cpp
  sources/coroutine_source.cpp
  sources/emit_lines.cpp
  sources/file_source.cpp
  sources/filenames.cpp
  sources/folder/absent_files.cpp
  sources/folder/changed_folder.cpp
  sources/folder/disk_discovery.cpp
  sources/folder/disk_positions.cpp
  sources/folder/disk_queue.cpp
  sources/folder/file_discovery.cpp
  sources/folder/file_positions.cpp
  sources/folder/file_queue.cpp
  sources/folder/file_reader.cpp
  sources/folder/folder_input.cpp
  sources/folder/folder_storage.cpp
  sources/folder/object_discovery.cpp
  sources/folder/object_listing.cpp
  sources/folder/object_positions.cpp
  sources/folder/object_queue.cpp
  sources/folder/repeated_files.cpp
  sources/folder/settling_files.cpp
  sources/folder/skipped_files.cpp
  sources/folder/unsaved_files.cpp
  sources/from_iterable.cpp
  sources/from_process.cpp
  sources/from_textfile.cpp
  sources/inputs/byte_stream.cpp
  sources/inputs/pipe_input.cpp
  sources/inputs/saved_files.cpp
  sources/inputs/tail_input.cpp
  sources/inputs/unread_bytes.cpp
  sources/inputs/whole_file_input.cpp
  sources/line_splitter.cpp
  sources/names/emitted_files.cpp
  sources/names/name_finder.cpp
  sources/refreshing_source.cpp
  sources/table_refresh.cpp
  sources/tail/rotated_files.cpp
  sources/tail/rotations.cpp
  sources/tail/tail.cpp
  sources/text/file_content.cpp
  sources/text/file_parser.cpp
  sources/text/line_reader.cpp
  sources/text/text_converter.cpp
  state/evicted_rows.cpp
  state/join_ring.cpp
  state/key_samples.cpp
  state/lease.cpp
  state/node_changes.cpp
  state/output_position.cpp
  state/output_place.cpp
  state/reshard/reshard_spec.cpp
  state/reshard/readiness.cpp
  state/restore_access.cpp
  state/saved_rows.cpp
  state/saved_state.cpp
  state/shard.cpp
  state/snapshot_access.cpp
  state/state_pages.cpp
  state/state_store.cpp
  state/stored_rows.cpp
  stream/async_call.cpp
  stream/picture.cpp
  stream/stream.cpp
  tables/flat_index.cpp
  tables/huge_pages.cpp
  tables/key_order.cpp
  tables/linked_list.cpp
  tables/numbered_list.cpp
  tables/slabs.cpp
  tasks/elf_symbols.cpp
  tasks/extension.cpp
  tasks/function_codec.cpp
  tasks/function_name.cpp
  tasks/libraries.cpp
  tasks/module.cpp
  tasks/program_events.cpp
  tasks/shared_values.cpp
  tasks/task_registry.cpp
  tasks/this_task.cpp
  tasks/worker_object.cpp
  time/alignment.cpp
  time/backlog_wait.cpp
  time/calendar.cpp
  time/clock_facts.cpp
  time/cut_windows.cpp
  time/exact_folds.cpp
  time/folds.cpp
  time/grid.cpp
  time/join_node.cpp
  time/join_watch.cpp
  time/key_timers.cpp
  time/late_elements.cpp
  time/nanos.cpp
  time/pane_eviction.cpp
  time/partial_aggregator.cpp
  time/partition_times.cpp
  time/silence.cpp
  time/source_clocks.cpp
  time/timed_node.cpp
  time/total_node.cpp
  time/watermark_maker.cpp
  time/watermark_pause.cpp)
target_link_libraries(penstock_runtime PUBLIC
  penstock_runtime_headers penstock_asio absl::status absl::statusor absl::any_invocable
  absl::function_ref ${CMAKE_DL_LIBS}
  PRIVATE absl::inlined_vector absl::time Iconv::Iconv)
target_include_directories(penstock_runtime SYSTEM PRIVATE ${PENSTOCK_UTFCPP_INCLUDE})

add_library(penstock::runtime ALIAS penstock_runtime)
add_library(penstock::penstock_asio ALIAS penstock_asio)

# penstock_precompiled(NAME LIBRARY HEADER) defines penstock::NAME. It is LIBRARY with a precompiled header, for programs
# with many source files.
function(penstock_precompiled name library header)
  add_library(penstock_${name} INTERFACE)
  target_link_libraries(penstock_${name} INTERFACE ${library})
  target_precompile_headers(penstock_${name} INTERFACE ${header})
  set_target_properties(penstock_${name} PROPERTIES EXPORT_NAME ${name})
  add_library(penstock::${name} ALIAS penstock_${name})
endfunction()
penstock_precompiled(runtime_pch penstock_runtime <penstock/runtime.hpp>)

add_subdirectory(formats)  # CSV and JSON, a separate library on top of this one
add_subdirectory(parquet)  # on top of formats
add_subdirectory(persist)  # snapshots in an SQLite file, likewise
add_subdirectory(s3)  # objects in S3, likewise
add_subdirectory(connectors)  # separate libraries on top of this one, which use the network
