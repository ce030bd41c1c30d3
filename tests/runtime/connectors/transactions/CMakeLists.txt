# Tests to_kafka() with .exactly_once.
if(NOT (TARGET penstock::kafka AND TARGET penstock::persist AND TARGET penstock::formats))
  return()
endif()
penstock_folder_is_extended()

penstock_test(kafka_exactly_once_test LABEL integration COST 20
  SOURCES kafka_crash_test.cpp kafka_transactions_test.cpp ../mock_kafka.cpp
  LIBRARIES penstock::kafka penstock::persist penstock::formats PkgConfig::rdkafka)
