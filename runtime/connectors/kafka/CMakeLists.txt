# Kafka, with librdkafka.
find_package(PkgConfig REQUIRED)
pkg_check_modules(rdkafka REQUIRED IMPORTED_TARGET GLOBAL rdkafka)

penstock_connector(kafka
  assigned_partitions.cpp
  brokers.cpp
  commit_marks.cpp
  configuration.cpp
  consumer.cpp
  consumer_findings.cpp
  consumer_offsets.cpp
  consumer_persisted.cpp
  consumer_setup.cpp
  event_fd.cpp
  exactly_once.cpp
  fingerprints.cpp
  from_kafka.cpp
  group_commits.cpp
  inspector.cpp
  lag.cpp
  lookup_thread.cpp
  lookups.cpp
  membership.cpp
  message_comparer.cpp
  offset_resets.cpp
  offset_tracker.cpp
  partition_finder.cpp
  positions.cpp
  producer.cpp
  records.cpp
  shards/share.cpp
  stall_reason.cpp
  teardown.cpp
  to_kafka.cpp
  tracked_offsets.cpp
  transactions.cpp)
target_link_libraries(penstock_kafka PRIVATE PkgConfig::rdkafka)
