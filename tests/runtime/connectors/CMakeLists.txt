# Tests the connectors with real sockets and servers. The tests for Kafka use the mock cluster of librdkafka.
if(NOT PENSTOCK_BUILD_CONNECTORS)
  return()
endif()
penstock_folder_is_extended()

penstock_test(kafka_tracker_test LABEL unit
  SOURCES kafka_alignment_test.cpp kafka_knowledge_test.cpp kafka_settings_test.cpp offset_tracker_test.cpp
  LIBRARIES penstock::kafka PkgConfig::rdkafka)

penstock_test_program(kafka_consumer kafka_consumer.cpp)
target_link_libraries(kafka_consumer PRIVATE penstock::kafka)

# The cases mostly wait, for example until a consumer group has formed.
penstock_test(connectors_test LABEL integration SHARDS 4 COST 100
  SOURCES
    callbacks_test.cpp from_http_server_test.cpp from_tcp_test.cpp from_websocket_test.cpp to_websocket_test.cpp
    from_mqtt_stop_test.cpp from_mqtt_test.cpp mqtt_broker.cpp to_mqtt_test.cpp
    from_kafka_batched_test.cpp from_kafka_test.cpp kafka_group_test.cpp kafka_process_test.cpp mock_kafka.cpp
    kafka_change_test.cpp kafka_commit_test.cpp kafka_lag_test.cpp kafka_time_test.cpp to_kafka_test.cpp
    certificates.cpp mqtt_tls_test.cpp secrets_test.cpp tls_renewal_test.cpp tls_test.cpp
  LIBRARIES penstock::net penstock::mqtt penstock::kafka PkgConfig::rdkafka OpenSSL::Crypto)
target_compile_definitions(connectors_test PRIVATE
  PYTHON="${Python3_EXECUTABLE}"
  PEERS="${CMAKE_CURRENT_SOURCE_DIR}/peers"
  KAFKA_CONSUMER="$<TARGET_FILE:kafka_consumer>"
  KAFKA_WORD_COUNT="$<TARGET_FILE:example_kafka_word_count>")
add_dependencies(connectors_test kafka_consumer example_kafka_word_count)
if(TARGET penstock::persist)
  penstock_test_program(kafka_billing kafka_billing.cpp)
  target_link_libraries(kafka_billing PRIVATE penstock::kafka penstock::persist)
  target_sources(connectors_test PRIVATE kafka_backlog_test.cpp kafka_losses_test.cpp kafka_persist_test.cpp
    kafka_shards_test.cpp)
  target_link_libraries(connectors_test PRIVATE penstock::persist)
  target_compile_definitions(connectors_test PRIVATE KAFKA_BILLING="$<TARGET_FILE:kafka_billing>"
    SAMPLES="${CMAKE_CURRENT_SOURCE_DIR}/samples")
  add_dependencies(connectors_test kafka_billing)
endif()
if(TARGET penstock::persist AND TARGET penstock::postgres)
  find_package(PostgreSQL REQUIRED)
  target_link_libraries(connectors_test PRIVATE penstock::postgres PostgreSQL::PostgreSQL)
  target_compile_definitions(connectors_test PRIVATE POSTGRES_SCRIPT="${PROJECT_SOURCE_DIR}/tests/support/postgres.sh")
endif()
if(PENSTOCK_BUILD_CLUSTER)
  target_sources(connectors_test PRIVATE kafka_scatter_test.cpp)
  target_link_libraries(connectors_test PRIVATE penstock::penstock)
  if(TARGET penstock::persist)
    target_sources(connectors_test PRIVATE kafka_blocks_test.cpp)
  endif()
endif()

if(TARGET penstock::persist)
  penstock_test_program(durable_receiver durable_receiver.cpp)
  target_link_libraries(durable_receiver PRIVATE penstock::net penstock::mqtt penstock::persist)
  penstock_test(durable_sources_test LABEL integration SOURCES durable_test.cpp journal_files_test.cpp mqtt_broker.cpp
    LIBRARIES penstock::net penstock::mqtt penstock::tls penstock::persist)
  target_compile_definitions(durable_sources_test PRIVATE
    PYTHON="${Python3_EXECUTABLE}"
    PEERS="${CMAKE_CURRENT_SOURCE_DIR}/peers"
    SAMPLES="${CMAKE_CURRENT_SOURCE_DIR}/samples"
    DURABLE_RECEIVER="$<TARGET_FILE:durable_receiver>")
  add_dependencies(durable_sources_test durable_receiver)
endif()

if(TARGET penstock::schemas AND TARGET penstock::persist AND PENSTOCK_BUILD_CLUSTER)
  penstock_test(schemas_test LABEL integration
    SOURCES schemas/avro_test.cpp schemas/debezium_test.cpp schemas/kafka_tables_test.cpp schemas/protobuf_test.cpp
            schemas/registry_test.cpp certificates.cpp mock_kafka.cpp ../../support/cluster_main.cpp
    LIBRARIES penstock::penstock penstock::schemas penstock::kafka penstock::persist protobuf::libprotobuf PkgConfig::rdkafka
              OpenSSL::Crypto)
  target_compile_definitions(schemas_test PRIVATE PYTHON="${Python3_EXECUTABLE}" PEERS="${CMAKE_CURRENT_SOURCE_DIR}/peers")
endif()
