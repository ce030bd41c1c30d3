# Tests the connectors with real sockets and servers.
if(NOT PENSTOCK_BUILD_CONNECTORS)
  return()
endif()

penstock_test(mqtt_test LABEL integration
              SOURCES from_mqtt_test.cpp mqtt_broker.cpp to_mqtt_test.cpp
              LIBRARIES penstock::mqtt)
if(TARGET penstock::net)
  penstock_test(net_test LABEL integration BUSY
                SOURCES from_http_server_test.cpp from_tcp_test.cpp from_websocket_test.cpp
                        to_websocket_test.cpp
                LIBRARIES penstock::net)
  target_compile_definitions(net_test PRIVATE PYTHON="${Python3_EXECUTABLE}"
                             PEERS="${CMAKE_CURRENT_SOURCE_DIR}/peers")
endif()

# The tests for Kafka use the mock cluster of librdkafka.
set(c11_threads)
if(PENSTOCK_SANITIZE STREQUAL "thread")
  set(c11_threads ${PROJECT_SOURCE_DIR}/tests/support/c11_threads.cpp)
endif()
penstock_test(kafka_tracker_test LABEL unit
              SOURCES offset_tracker_test.cpp
              LIBRARIES penstock::kafka)
penstock_test_program(kafka_consumer kafka_consumer.cpp ${c11_threads})
target_link_libraries(kafka_consumer PRIVATE penstock::kafka)
# Starts first, because its cases wait most of the time until consumer groups have formed.
penstock_test(kafka_test LABEL integration SHARDS 3
              SOURCES from_kafka_batched_test.cpp from_kafka_test.cpp kafka_process_test.cpp
                      kafka_group_test.cpp mock_kafka.cpp to_kafka_test.cpp ${c11_threads}
              LIBRARIES penstock::kafka PkgConfig::rdkafka)
target_compile_definitions(kafka_test PRIVATE KAFKA_CONSUMER="$<TARGET_FILE:kafka_consumer>")
add_dependencies(kafka_test kafka_consumer)
set_tests_properties(kafka_test_0 kafka_test_1 kafka_test_2 mqtt_test PROPERTIES COST 100)
if(TARGET example_kafka_word_count)
  target_sources(example_kafka_word_count PRIVATE ${c11_threads})
  target_compile_definitions(kafka_test PRIVATE
    KAFKA_WORD_COUNT="$<TARGET_FILE:example_kafka_word_count>")
  add_dependencies(kafka_test example_kafka_word_count)
endif()
if(NOT PENSTOCK_BUILD_CLUSTER)
  return()
endif()
penstock_test(kafka_scatter_test LABEL integration
              SOURCES kafka_scatter_test.cpp mock_kafka.cpp ${c11_threads}
              LIBRARIES penstock::kafka penstock::penstock PkgConfig::rdkafka)
