# The figures that the dashboard, the log and the metrics show. Like the core, it uses no network and no clock.
penstock_library(penstock_scheduler_monitor
  diagnosis.cpp
  ended_streams.cpp
  futures.cpp
  histogram.cpp
  node_errors.cpp
  run_time_estimate.cpp
  source_lags.cpp
  statistics.cpp
  stream_flow.cpp
  stream_losses.cpp
  stream_rows.cpp
  stream_time.cpp
  streams.cpp
  text.cpp
  timeline.cpp
  user_graph.cpp
  worker_history.cpp)
target_link_libraries(penstock_scheduler_monitor PUBLIC penstock_runtime_headers)
