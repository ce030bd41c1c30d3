# Kafka, with librdkafka.
find_package(PkgConfig REQUIRED)
pkg_check_modules(rdkafka REQUIRED IMPORTED_TARGET GLOBAL rdkafka)

penstock_connector(kafka
  partitions/assigned_partitions.cpp
  brokers.cpp
  offsets/commit_marks.cpp
  shards/common_start.cpp
  configuration.cpp
  consumer.cpp
  consumer_findings.cpp
  consumer_messages.cpp
  consumer_offsets.cpp
  consumer_persisted.cpp
  consumer_setup.cpp
  consumer_waits.cpp
  event_fd.cpp
  sink/exactly_once.cpp
  inspection/fingerprints.cpp
  from_kafka.cpp
  offsets/group_commits.cpp
  inspection/inspector.cpp
  inspection/lag.cpp
  partitions/long_waits.cpp
  inspection/lookup_thread.cpp
  inspection/lookups.cpp
  partitions/membership.cpp
  inspection/message_comparer.cpp
  message.cpp
  runs/message_parser.cpp
  runs/message_run.cpp
  runs/taken_run.cpp
  offsets/tracked_run.cpp
  oauth.cpp
  offsets/offset_resets.cpp
  offset_tracker.cpp
  partitions/partition_finder.cpp
  offsets/positions.cpp
  producer.cpp
  partitions/read_ahead.cpp
  sink/records.cpp
  sink/refusals.cpp
  shards/share.cpp
  sink/stall_reason.cpp
  tables/table_use.cpp
  teardown.cpp
  to_kafka.cpp
  sink/transactions.cpp)
target_link_libraries(penstock_kafka PRIVATE PkgConfig::rdkafka)
