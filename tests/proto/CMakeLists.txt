# The library for tests/support/protocol.hpp.
set(descriptors ${CMAKE_CURRENT_BINARY_DIR}/protocol.desc)
file(GLOB protos ${PROJECT_SOURCE_DIR}/proto/*.proto)
add_custom_command(OUTPUT ${descriptors} DEPENDS ${protos} VERBATIM
  COMMAND protobuf::protoc --include_imports --descriptor_set_out=${descriptors} -I ${PROJECT_SOURCE_DIR}/proto cluster.proto)
add_custom_target(protocol_descriptors DEPENDS ${descriptors})
add_library(protocol_reflection INTERFACE)
target_compile_definitions(protocol_reflection INTERFACE PENSTOCK_PROTOCOL_DESCRIPTORS="${descriptors}")
add_dependencies(protocol_reflection protocol_descriptors)

penstock_test(proto_test LABEL unit
  SOURCES config_file_test.cpp dialler_test.cpp batch_test.cpp frame_test.cpp machine_code_test.cpp recent_senders_test.cpp
          shared_bytes_test.cpp stream_report_test.cpp text_test.cpp transfer_test.cpp
  LIBRARIES penstock_command_line penstock_globals penstock_transport protocol_reflection)

penstock_test_on_old_kernel(proto_test *Shared*)

penstock_test(listener_test LABEL integration SOURCES listener_test.cpp idle_memory_test.cpp poller_test.cpp
  LIBRARIES penstock_transport penstock_asio)

penstock_program(shared_bytes_stress shared_bytes_stress.cpp)
target_link_libraries(shared_bytes_stress PRIVATE penstock_transport)
penstock_add_test(NAME shared_bytes_stress COMMAND shared_bytes_stress 5)
penstock_add_test(NAME shared_bytes_stress_finds_reuse COMMAND shared_bytes_stress 2 --ignore-readers)
set_tests_properties(shared_bytes_stress shared_bytes_stress_finds_reuse PROPERTIES
  LABELS integration PROCESSORS 2)
set_tests_properties(shared_bytes_stress_finds_reuse PROPERTIES PASS_REGULAR_EXPRESSION "killed, [1-9][0-9]* WRONG")
