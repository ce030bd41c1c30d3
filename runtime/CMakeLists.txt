# Streams, nodes, loops, and the encoding of values and functions. Does not use the network.
add_library(penstock_runtime_headers INTERFACE)
target_compile_features(penstock_runtime_headers INTERFACE cxx_std_20)  # also for programs that link it
# A class of absl::AnyInvocable has another layout without this option, which is the default of GCC, and of Clang from
# version 19 on. So a program of one compiler would corrupt its heap with the libraries of the other.
target_compile_options(penstock_runtime_headers INTERFACE $<$<COMPILE_LANG_AND_ID:CXX,Clang>:-fsized-deallocation>)
target_include_directories(penstock_runtime_headers INTERFACE
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:include>)

penstock_public_library(penstock_asio loop/asio.cpp)
target_link_libraries(penstock_asio PUBLIC penstock_asio_headers)

penstock_public_library(penstock_runtime
  child_process.cpp
  fork.cpp
  log.cpp
  reconnect.cpp
  size.cpp
  stack.cpp
  utf8.cpp
  codec/copied_text.cpp
  codec/decoder.cpp
  codec/payload.cpp
  exchange/exchange.cpp
  exchange/exchange_node.cpp
  exchange/incoming_mail.cpp
  exchange/letter.cpp
  exchange/outgoing_mail.cpp
  exchange/quiet_clock.cpp
  exchange/receiving.cpp
  exchange/sending.cpp
  elements/element_json.cpp
  elements/element_samples.cpp
  elements/error_origins.cpp
  elements/frequent_keys.cpp
  elements/origins.cpp
  graph/async_call.cpp
  graph/attempts.cpp
  graph/backlog.cpp
  graph/cycle_end.cpp
  graph/cycles.cpp
  graph/decoupled.cpp
  graph/delivery.cpp
  graph/description.cpp
  graph/downstreams.cpp
  graph/early_end.cpp
  graph/error_log.cpp
  graph/graph.cpp
  graph/graph_report.cpp
  graph/graph_sources.cpp
  graph/inner_nodes.cpp
  graph/input_end.cpp
  graph/node.cpp
  graph/node_files.cpp
  graph/node_life.cpp
  graph/node_meter.cpp
  graph/picture.cpp
  graph/probe.cpp
  graph/progress.cpp
  graph/retries.cpp
  graph/row_counts.cpp
  graph/shape.cpp
  graph/shortage.cpp
  graph/slow_path.cpp
  graph/stream.cpp
  graph/table_paths.cpp
  graph/timing.cpp
  graph/token.cpp
  graph/unflushed.cpp
  graph/waiter.cpp
  graph/walk.cpp
  graph/watermarks.cpp
  loop/blocking_threads.cpp
  loop/coroutine.cpp
  loop/interval.cpp
  loop/loop.cpp
  loop/loop_domain.cpp
  loop/timers.cpp
  loop/virtual_loop.cpp
  nodes/batch_tokens.cpp
  nodes/batcher.cpp
  nodes/cut_confirmations.cpp
  nodes/encoding_sink.cpp
  nodes/exact_sum.cpp
  nodes/join.cpp
  nodes/join_pause.cpp
  nodes/join_wait.cpp
  nodes/lambda_location.cpp
  nodes/sliding_aggregate.cpp
  nodes/sorted_window.cpp
  nodes/key_expiry.cpp
  nodes/row_choice.cpp
  nodes/state_access.cpp
  nodes/state_reader.cpp
  nodes/table_load.cpp
  nodes/table_sweep.cpp
  nodes/text_file.cpp
  nodes/truncation.cpp
  nodes/unused_values.cpp
  nodes/viewed_input.cpp
  nodes/window_tokens.cpp
  nodes/write_burst.cpp
  outbox/commit_driver.cpp
  outbox/commit_phase.cpp
  outbox/marker.cpp
  outbox/outbox.cpp
  outbox/outbox_room.cpp
  outbox/precedence.cpp
  outbox/sender.cpp
  progress/job_figures.cpp
  progress/job_progress.cpp
  progress/progress_text.cpp
  sequence/branch_order.cpp
  sequence/sequence_plan.cpp
  sequence/sequence_tracker.cpp
  sequence/sequencer.cpp
  sources/blocks/block.cpp
  sources/inputs/byte_stream.cpp
  sources/change_watch.cpp
  sources/content_digest.cpp
  sources/coroutine_source.cpp
  sources/emit_lines.cpp
  sources/names/emitted_files.cpp
  sources/text/file_content.cpp
  sources/text/file_parser.cpp
  sources/file_source.cpp
  sources/filenames.cpp
  sources/folder/arrivals.cpp
  sources/folder/bad_records.cpp
  sources/folder/file_ledger.cpp
  sources/folder/file_lister.cpp
  sources/folder/file_pattern.cpp
  sources/folder/file_queue.cpp
  sources/folder/file_reader.cpp
  sources/folder/file_version.cpp
  sources/folder/folder_input.cpp
  sources/folder/settling_files.cpp
  sources/folder/skipped_files.cpp
  sources/followed_file.cpp
  sources/from_iterable.cpp
  sources/from_process.cpp
  sources/from_textfile.cpp
  sources/group_guard.cpp
  sources/inputs/pipe_input.cpp
  sources/inputs/tail_input.cpp
  sources/inputs/whole_file_input.cpp
  sources/interrupts.cpp
  sources/text/line_reader.cpp
  sources/line_splitter.cpp
  sources/names/name_finder.cpp
  sources/blocks/read_ahead.cpp
  sources/blocks/text_blocks.cpp
  sources/readable.cpp
  sources/refreshing_source.cpp
  sources/tail/rotated_files.cpp
  sources/tail/rotations.cpp
  sources/run.cpp
  sources/inputs/saved_files.cpp
  sources/source_pace.cpp
  sources/table_refresh.cpp
  sources/tail/tail.cpp
  sources/text/text_decoder.cpp
  sources/inputs/unread_bytes.cpp
  sources/folder/unsaved_files.cpp
  state/disk_file.cpp
  state/file_identity.cpp
  state/key_samples.cpp
  state/lease.cpp
  state/node_changes.cpp
  state/output_ledger.cpp
  state/output_place.cpp
  state/reshard/division.cpp
  state/reshard/readiness.cpp
  state/saved_rows.cpp
  state/saved_state.cpp
  state/shard.cpp
  state/stable_hash.cpp
  state/state_store.cpp
  tables/flat_index.cpp
  tables/key_order.cpp
  tables/numbered_list.cpp
  tables/slabs.cpp
  tasks/elf_symbols.cpp
  tasks/function_codec.cpp
  tasks/function_name.cpp
  tasks/libraries.cpp
  tasks/module.cpp
  tasks/shared_values.cpp
  tasks/task_registry.cpp
  tasks/this_task.cpp
  tasks/worker_object.cpp
  time/alignment.cpp
  time/backlog_wait.cpp
  time/calendar.cpp
  time/clock_facts.cpp
  time/folds.cpp
  time/grid.cpp
  time/join_node.cpp
  time/join_watch.cpp
  time/key_timers.cpp
  time/late_elements.cpp
  time/nanos.cpp
  time/partition_times.cpp
  time/partitions.cpp
  time/silence.cpp
  time/source_clocks.cpp
  time/timed_node.cpp
  time/total_node.cpp
  time/watermark_maker.cpp
  time/watermark_pause.cpp)
target_link_libraries(penstock_runtime PUBLIC
  penstock_runtime_headers penstock_asio absl::status absl::statusor absl::any_invocable
  absl::function_ref ${CMAKE_DL_LIBS}
  PRIVATE absl::inlined_vector absl::time)
# A task is identified by the build-id of its module.
target_link_options(penstock_runtime PUBLIC LINKER:--build-id)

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
add_subdirectory(connectors)  # separate libraries on top of this one, which use the network
