# Tests to_kafka() with .exactly_once.
if(NOT (TARGET penstock::kafka AND TARGET penstock::persist AND TARGET penstock::formats))
  return()
endif()
penstock_folder_is_extended()

set(c11_threads)
if(PENSTOCK_SANITIZE STREQUAL "thread")
  set(c11_threads ${PROJECT_SOURCE_DIR}/tests/support/c11_threads.cpp)
endif()
penstock_test(kafka_exactly_once_test LABEL integration COST 20
  SOURCES kafka_crash_test.cpp kafka_transactions_test.cpp ../mock_kafka.cpp ${c11_threads}
  LIBRARIES penstock::kafka penstock::persist penstock::formats PkgConfig::rdkafka)
