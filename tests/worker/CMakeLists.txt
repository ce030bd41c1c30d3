penstock_test(worker_test LABEL unit
  SOURCES black_box_test.cpp core_test.cpp control_groups_test.cpp crash_text_test.cpp driver_test.cpp executor_test.cpp input_assembler_test.cpp
          fleet_test.cpp line_tail_test.cpp local_address_test.cpp memory_gate_test.cpp options_test.cpp pinned_file_test.cpp program_file_test.cpp
          abandoned_tasks_test.cpp followers_test.cpp heap_trimmer_test.cpp resources_text_test.cpp task_output_test.cpp task_snapshots_test.cpp
          clean_process_test.cpp process_stat_test.cpp slow_tasks_test.cpp uploaded_libraries_test.cpp value_store_test.cpp wire_test.cpp
  LIBRARIES penstock_worker penstock_worker_core penstock_worker_options penstock_proto penstock_transport)
penstock_test_on_old_kernel(worker_test ProgramFile*)

penstock_test_program(worker_helper worker_helper.cpp)
target_link_libraries(worker_helper PRIVATE penstock_worker penstock_worker_core)

penstock_test(worker_process_test LABEL integration BUSY
  SOURCES garbage_test.cpp link_test.cpp program_host_test.cpp supervisor_test.cpp value_server_test.cpp worker_test.cpp
  LIBRARIES penstock_worker penstock_worker_core penstock_proto penstock_transport penstock_asio gRPC::grpc++)
target_compile_definitions(worker_process_test PRIVATE
  WORKER_HELPER="$<TARGET_FILE:worker_helper>"
  WORKER_PROGRAM="$<TARGET_FILE:penstock-worker>")
add_dependencies(worker_process_test worker_helper penstock-worker)
penstock_test_on_old_kernel(worker_process_test *Supervisor*)
