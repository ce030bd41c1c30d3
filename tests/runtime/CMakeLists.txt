# Nodes with one input.
penstock_test(nodes_test LABEL unit
  SOURCES
    accumulate_test.cpp aggregates_test.cpp buffer_test.cpp collect_test.cpp concat_test.cpp coroutine_pool_test.cpp debounce_test.cpp
    delay_test.cpp exchange_test.cpp filter_test.cpp flatten_test.cpp frequencies_test.cpp key_map_test.cpp keyed_accumulate_test.cpp keyed_process_test.cpp latest_test.cpp
    look_up_test.cpp map_test.cpp map_async_test.cpp map_batches_test.cpp map_blocking_test.cpp per_worker_test.cpp mark_test.cpp own_node_test.cpp partition_test.cpp partition_key_test.cpp
    partition_unique_test.cpp pluck_test.cpp rate_limit_test.cpp remove_test.cpp scan_test.cpp sink_test.cpp
    sink_to_textfile_test.cpp sink_to_vector_test.cpp slice_test.cpp sliding_window_test.cpp starmap_test.cpp
    take_until_test.cpp throttle_test.cpp timed_window_test.cpp timed_window_unique_test.cpp unique_test.cpp window_test.cpp
  LIBRARIES penstock_runtime)

# Graphs, joins, sources, loops, and the encoding of values and functions.
penstock_test(runtime_test LABEL unit
  SOURCES
    aggregate_test.cpp array_test.cpp async_emit_test.cpp codec_test.cpp combine_latest_test.cpp cycle_test.cpp cycle_end_test.cpp
    dead_letter_test.cpp delivery_test.cpp describe_test.cpp destroy_test.cpp drain_test.cpp error_policy_test.cpp
    filenames_test.cpp from_coroutine_test.cpp from_periodic_test.cpp from_queue_test.cpp from_textfile_test.cpp
    graph_end_test.cpp graph_report_test.cpp handle_test.cpp interval_test.cpp lambda_location_test.cpp line_splitter_test.cpp log_test.cpp loop_test.cpp
    loop_end_test.cpp options_test.cpp ownership_test.cpp parallel_calls_test.cpp reconnect_test.cpp retry_test.cpp sending_sink_test.cpp
    signature_test.cpp size_test.cpp source_test.cpp source_phase_test.cpp stream_test.cpp surgery_test.cpp tail_test.cpp task_test.cpp
    token_set_test.cpp token_test.cpp unheard_source_test.cpp union_with_test.cpp virtual_loop_test.cpp waiting_test.cpp zip_test.cpp
    zip_latest_test.cpp error_log_test.cpp outage_test.cpp shared_values_test.cpp source_backlog_test.cpp
    exception_codec_test.cpp packed_test.cpp registered_classes_test.cpp whole_values_test.cpp
    complete_filenames_test.cpp rotation_test.cpp source_report_test.cpp text_converter_test.cpp wait_out_test.cpp
    ../examples/five_ways_test.cpp ../support/matchers_test.cpp
  LIBRARIES penstock_runtime)

# Real processes, and real event loops: strands of a thread pool, libuv and GLib.
find_package(PkgConfig REQUIRED)
pkg_check_modules(penstock_test_loops REQUIRED IMPORTED_TARGET libuv glib-2.0)
penstock_test(runtime_integration_test LABEL integration BUSY
  SOURCES foreign_loops_test.cpp fork_test.cpp from_process_test.cpp group_guard_test.cpp run_test.cpp spawn_test.cpp strand_test.cpp
  LIBRARIES penstock_runtime PkgConfig::penstock_test_loops)
penstock_test_on_old_kernel(runtime_integration_test *FromProcess*:ChildOfAKilledProgram*:Spawn*)

penstock_test(event_time_test LABEL unit
  SOURCES event_time/as_of_test.cpp event_time/calendar_test.cpp event_time/event_time_test.cpp event_time/interval_join_test.cpp
          event_time/keyed_process_test.cpp event_time/programs_test.cpp event_time/silence_test.cpp event_time/watermarks_test.cpp
          event_time/windows_test.cpp event_time/aggregates_test.cpp event_time/buffers_test.cpp event_time/pause_test.cpp
          event_time/partition_times_test.cpp event_time/totals_test.cpp
  LIBRARIES penstock_runtime)

penstock_test(tables_test LABEL unit SOURCES changes/table_test.cpp decimal_test.cpp LIBRARIES penstock_runtime)

penstock_test(keys_test LABEL unit SOURCES keys/hints_test.cpp keys/join_keys_test.cpp keys/key_types_test.cpp keys/literal_keys_test.cpp keys/missing_values_test.cpp
              LIBRARIES penstock_runtime)

penstock_test_program(exact_sums exact_sums.cpp)
target_link_libraries(exact_sums PRIVATE penstock_runtime)
penstock_add_test(NAME exact_sums COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/exact_sums_test.py $<TARGET_FILE:exact_sums>)
set_tests_properties(exact_sums PROPERTIES LABELS integration)
penstock_sanitized_test(exact_sums)

if(TARGET penstock::formats)
  penstock_test(formats_test LABEL unit
    SOURCES formats/dead_letter_file_test.cpp formats/files_test.cpp formats/folder_test.cpp formats/from_csv_test.cpp formats/json_test.cpp
            formats/folder_columns_test.cpp formats/ordinary_csv_test.cpp formats/ordinary_json_test.cpp formats/spellings_test.cpp formats/to_csv_test.cpp
            formats/batches_test.cpp formats/cut_windows_test.cpp formats/decimals_test.cpp
    LIBRARIES penstock::formats ${penstock_both_storages})
endif()

if(TARGET penstock::formats AND TARGET penstock::persist)
  find_package(SQLite3 REQUIRED)
  penstock_test(persist_test LABEL unit BUSY SHARDS 2 COST 50
    SOURCES persist/advice_test.cpp persist/any_state_test.cpp persist/calendar_state_test.cpp persist/changes_test.cpp persist/crash_simulation_test.cpp persist/folder_state_test.cpp persist/format_test.cpp
            persist/fate_simulation_test.cpp persist/outbox_test.cpp persist/outbox_simulation_test.cpp
            persist/own_parts_test.cpp persist/paused_sources_test.cpp persist/persist_test.cpp persist/positions_test.cpp persist/progress_test.cpp persist/table_rows_test.cpp
            persist/exchange_mail_test.cpp persist/exchange_refusals_test.cpp persist/exchanged_values_test.cpp persist/reshard_test.cpp persist/shard_simulation_test.cpp
            persist/key_samples_test.cpp persist/keyed_state_test.cpp persist/same_files_test.cpp persist/settings_test.cpp persist/upkeep_test.cpp persist/whole_input_test.cpp persist/wrong_rows_test.cpp
            persist/commit_phase_test.cpp persist/node_facts_test.cpp persist/sums_test.cpp persist/dropped_rows_test.cpp persist/former_files_test.cpp persist/further_runs_test.cpp persist/last_handle_test.cpp persist/changed_program_test.cpp persist/wrong_results_test.cpp persist/growing_windows_test.cpp
            persist/eviction_limits_test.cpp persist/eviction_test.cpp persist/many_keys_test.cpp persist/packing_test.cpp persist/pages_test.cpp persist/result_file_test.cpp
            persist/tables_test.cpp
    LIBRARIES penstock::persist penstock::formats ${penstock_sqlite})
  target_link_libraries(persist_test PRIVATE ${penstock_both_storages})
  target_compile_definitions(persist_test PRIVATE PERSIST_SAMPLES="${CMAKE_CURRENT_SOURCE_DIR}/persist/samples")
  if(EXISTS /dev/shm)  # so that the snapshots of the simulation do not wait for a disk
    set_property(TEST persist_test_0 persist_test_1 APPEND PROPERTY ENVIRONMENT TMPDIR=/dev/shm)
  endif()
  add_subdirectory(rolled)
  penstock_test_program(nexmark_answers ../bench/nexmark/queries.cpp)
  target_link_libraries(nexmark_answers PRIVATE penstock::persist)
  set_target_properties(nexmark_answers PROPERTIES OUTPUT_NAME nexmark_queries)
  penstock_add_test(NAME nexmark COMMAND Python3::Interpreter ${PROJECT_SOURCE_DIR}/tests/bench/nexmark/measure.py
                                         $<TARGET_FILE_DIR:nexmark_answers> --check)
  penstock_allow_silence(600 nexmark)
  penstock_thorough(TESTS nexmark TARGETS nexmark_answers)
  if(PENSTOCK_BUILD_CLUSTER)
    penstock_add_test(NAME persist_planted_faults
                      COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/persist/faults.py ${PROJECT_BINARY_DIR})
    set_tests_properties(persist_planted_faults PROPERTIES LABELS "release;rebuilds" PROCESSORS 2 COST 100)
    penstock_allow_silence(2400 persist_planted_faults)
    penstock_add_test(NAME persist_faults_can_be_planted
                      COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/persist/faults.py --check)
    set_tests_properties(persist_faults_can_be_planted PROPERTIES LABELS unit)
  endif()
endif()

# Separate programs, because they replace operator new.
penstock_test(allocation_test LABEL unit SAME_COMPILER SOURCES allocation_test.cpp LIBRARIES penstock_runtime)
penstock_test(reclaim_test LABEL unit SAME_COMPILER SOURCES reclaim_test.cpp LIBRARIES penstock_runtime)
if(PENSTOCK_SANITIZE STREQUAL "thread" AND CMAKE_CXX_COMPILER_ID STREQUAL "Clang")  # it links its own, strong definitions
  target_link_options(allocation_test PRIVATE --driver-mode=gcc -lstdc++ -lm)
  target_link_options(reclaim_test PRIVATE --driver-mode=gcc -lstdc++ -lm)
endif()

penstock_test(task_registry_test LABEL unit EACH_ALONE SAME_COMPILER
              SOURCES function_name_test.cpp task_registry_test.cpp same_name_a.cpp same_name_b.cpp
              LIBRARIES penstock_runtime)
target_link_libraries(task_registry_test PRIVATE ${CMAKE_DL_LIBS})
# Plug-ins register their tasks with the program that loads them.
set_target_properties(task_registry_test PROPERTIES ENABLE_EXPORTS ON)
foreach(version a b)
  add_library(plugin_${version} MODULE plugin_${version}.cpp)
  target_link_libraries(plugin_${version} PRIVATE
                        $<BUILD_INTERFACE:penstock_warnings> penstock_runtime_headers penstock_asio_headers)
  target_link_options(plugin_${version} PRIVATE LINKER:--build-id)
  target_include_directories(plugin_${version} PRIVATE ${PROJECT_SOURCE_DIR})
  add_dependencies(task_registry_test plugin_${version})
  string(TOUPPER ${version} upper)
  target_compile_definitions(task_registry_test PRIVATE
                             PLUGIN_${upper}="$<TARGET_FILE:plugin_${version}>")
endforeach()
add_library(plugin_without_build_id MODULE plugin_a.cpp)
target_link_libraries(plugin_without_build_id PRIVATE
                      $<BUILD_INTERFACE:penstock_warnings> penstock_runtime_headers penstock_asio_headers)
target_include_directories(plugin_without_build_id PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(plugin_without_build_id PRIVATE -Wl,--build-id=none)  # as a library, it follows the inherited options
add_dependencies(task_registry_test plugin_without_build_id)
target_compile_definitions(task_registry_test PRIVATE
                           PLUGIN_WITHOUT_BUILD_ID="$<TARGET_FILE:plugin_without_build_id>")

if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/connectors/transactions/CMakeLists.txt)
  add_subdirectory(connectors/transactions)
endif()
