penstock_test(scheduler_core_test LABEL unit BUSY
  SOURCES
    clients_test.cpp
    diagnosis_test.cpp
    dispatch_test.cpp
    histogram_test.cpp
    loss_test.cpp
    names_test.cpp
    plans_test.cpp
    random_events_test.cpp
    resources_test.cpp
    scaling_test.cpp
    scenario_test.cpp
    snapshot_test.cpp
    streams_test.cpp
    structures_test.cpp
    tasks_test.cpp
    ticks_test.cpp
    timeline_test.cpp
    waits_test.cpp
    workers_test.cpp
  LIBRARIES penstock_scheduler_core)
target_compile_definitions(scheduler_core_test PRIVATE
  PENSTOCK_SCENARIO_DIR="${PROJECT_SOURCE_DIR}/tests/scenarios/scheduler")

penstock_test(scheduler_server_test LABEL integration
  SOURCES driver_test.cpp program_store_test.cpp server_test.cpp strangers_test.cpp
  LIBRARIES penstock_scheduler penstock_transport)

penstock_test(scheduler_options_test LABEL unit
  SOURCES options_test.cpp
  LIBRARIES penstock_scheduler_options)

penstock_test(local_dashboard_test LABEL integration
  SOURCES local_dashboard_test.cpp
  LIBRARIES penstock::dashboard)
