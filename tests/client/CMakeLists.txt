penstock_test(client_core_test LABEL unit
  SOURCES batching_test.cpp cell_test.cpp core_test.cpp future_bars_test.cpp gate_test.cpp hold_test.cpp key_batching_test.cpp ledger_test.cpp ordered_queue_test.cpp random_events_test.cpp ready_tasks_test.cpp scatter_gate_test.cpp in_flight_test.cpp snapshot_pace_test.cpp stored_state_test.cpp
  LIBRARIES penstock_client penstock_client_core)

penstock_test(client_test LABEL integration BUSY SHARDS 3 COST 40
  SOURCES arrays_test.cpp as_completed_test.cpp client_test.cpp cluster_control_test.cpp distributed_debounce_test.cpp distributed_stream_test.cpp distributed_handle_test.cpp distributed_nodes_test.cpp distributed_window_test.cpp future_chain_test.cpp futures_test.cpp gather_order_test.cpp limits_test.cpp large_values_test.cpp named_task_test.cpp shared_data_test.cpp short_tasks_test.cpp tasks_of_tasks_test.cpp back_pressure_test.cpp running_values_test.cpp waiting_tasks_test.cpp stage_figures_test.cpp foreign_text_test.cpp reachable_test.cpp ../support/cluster_main.cpp
    outage_test.cpp random_pipelines_test.cpp runs_test.cpp distributed_batches_test.cpp worker_objects_test.cpp
    distributed_time_test.cpp independent_futures_test.cpp keyed_runs_test.cpp whole_values_test.cpp
    ends_test.cpp generator_test.cpp transform_reduce_test.cpp
    dependent_futures_test.cpp own_processes_test.cpp task_causes_test.cpp verify_test.cpp wait_out_test.cpp
    waiting_reader_test.cpp
  LIBRARIES penstock::penstock penstock_scheduler penstock_worker)

# A separate program, because persist() changes when file sinks truncate.
if(TARGET penstock::persist)
  penstock_test(distributed_persist_test LABEL integration BUSY SOURCES distributed_exchange_test.cpp distributed_persist_test.cpp distributed_snapshots_test.cpp early_end_test.cpp
                long_tasks_test.cpp saved_results_test.cpp slow_tasks_test.cpp ../support/cluster_main.cpp
                LIBRARIES penstock::penstock penstock::persist)
  target_compile_definitions(distributed_persist_test PRIVATE
                             PERSIST_SAMPLES="${PROJECT_SOURCE_DIR}/tests/runtime/persist/samples")
endif()

if(TARGET penstock::persist AND TARGET penstock::formats)
  penstock_test(blocks_test LABEL integration BUSY SOURCES blocks_test.cpp folder_blocks_test.cpp folded_windows_test.cpp ../support/cluster_main.cpp
                origins_test.cpp shown_elements_test.cpp
                block_shapes_test.cpp distributed_keyed_process_test.cpp keys_on_workers_test.cpp
                LIBRARIES penstock::penstock penstock::persist penstock::formats ${penstock_both_storages})
  # A separate program, so that a deadlock ends no other test, and planted faults link it quickly. It needs g++, which
  # evaluates the arguments of a call from right to left.
  penstock_test(joins_test LABEL integration BUSY SAME_COMPILER SHARDS 2 COST 40
                SOURCES join_order_test.cpp join_changes_test.cpp files_on_workers_test.cpp random_graphs/random_graphs_test.cpp ../support/cluster_main.cpp
                LIBRARIES penstock::penstock penstock::persist penstock::formats)
  target_compile_definitions(joins_test PRIVATE
    DISTRIBUTED_STREAM_HEADER="${PROJECT_SOURCE_DIR}/client/include/penstock/distributed_stream.hpp")
endif()

if(TARGET penstock_image_libraries)
  penstock_test(foreign_codecs_test LABEL unit SOURCES foreign_codecs_test.cpp
                LIBRARIES penstock_runtime penstock_transport penstock_image_libraries)
  penstock_extended(TESTS foreign_codecs_test TARGETS foreign_codecs_test)
endif()

# A separate program, because other tests use Asio's system executor, whose threads do not exist after a fork().
penstock_test(forked_client_test LABEL integration
  SOURCES forked_client_test.cpp ../support/cluster_main.cpp
  LIBRARIES penstock::penstock)

# A separate program, so that building it with a sanitizer is fast.
penstock_test(client_hammer_test LABEL integration BUSY
  SOURCES hammer_test.cpp
  LIBRARIES penstock::penstock)

# The compiler checks that each use of a protected member holds its lock.
find_program(clang_program clang++)
if(clang_program)
  foreach(part runtime cluster)
    penstock_add_test(NAME locks_${part} COMMAND Python3::Interpreter ${PROJECT_SOURCE_DIR}/tests/locks/check.py ${part} ${clang_program}
      -std=c++20 -fsyntax-only -Wno-everything -Werror=thread-safety
      -DASIO_STANDALONE -DASIO_SEPARATE_COMPILATION -DASIO_DISABLE_STD_ALIGNED_ALLOC
      -DASIO_HAS_CO_AWAIT -DBOOST_ASIO_HAS_CO_AWAIT -DSPDLOG_COMPILED_LIB -DSPDLOG_FMT_EXTERNAL
      -I${PROJECT_SOURCE_DIR} -I${PROJECT_SOURCE_DIR}/runtime/include -I${PROJECT_SOURCE_DIR}/client/include
      -I${PROJECT_SOURCE_DIR}/worker/include -I${PROJECT_SOURCE_DIR}/runtime/connectors/include
      -isystem ${PROJECT_BINARY_DIR}/proto
      -I${PROJECT_SOURCE_DIR}/runtime/formats/include -I${PROJECT_SOURCE_DIR}/runtime/persist/include
      -I${PROJECT_SOURCE_DIR}/runtime/parquet/include "-I${PostgreSQL_INCLUDE_DIR}/.")
    set_tests_properties(locks_${part} PROPERTIES LABELS thorough PROCESSORS 2)
    penstock_allow_silence(900 locks_${part})
  endforeach()
else()
  penstock_add_test(NAME locks COMMAND Python3::Interpreter ${PROJECT_SOURCE_DIR}/tests/lint/tools.py clang++)
  set_tests_properties(locks PROPERTIES LABELS thorough SKIP_RETURN_CODE 77)
endif()
