# The comparison with other libraries (run.sh), the cost of idle streams, and micro-benchmarks of single parts, which
# need Google Benchmark.
if(PENSTOCK_BUILD_CLUSTER)
  penstock_program(penstock_bench penstock_bench.cpp)
  target_link_libraries(penstock_bench PRIVATE penstock::penstock fmt::fmt)
  target_compile_definitions(penstock_bench PRIVATE
    PENSTOCK_BENCH_VERSION="${PROJECT_VERSION}" PENSTOCK_BENCH_COMPILER="${CMAKE_CXX_COMPILER_ID}")
  penstock_program(workers_bench workers_bench.cpp)
  target_link_libraries(workers_bench PRIVATE penstock::penstock penstock_worker fmt::fmt)
  penstock_program(requests_bench requests_bench.cpp)
  target_link_libraries(requests_bench PRIVATE penstock::penstock penstock_proto fmt::fmt)
  penstock_program(profile_bench profile_bench.cpp)
  target_link_libraries(profile_bench PRIVATE penstock_profile penstock_runtime)
  penstock_program(trivial_bench trivial_bench.cpp)
  target_link_libraries(trivial_bench PRIVATE penstock::penstock)
  penstock_program(graphs_bench graphs/graphs_bench.cpp)
  target_link_libraries(graphs_bench PRIVATE penstock::penstock)
  penstock_program(sharing_bench sharing_bench.cpp)
  target_link_libraries(sharing_bench PRIVATE penstock::penstock)
  penstock_program(kmeans_bench kmeans_bench.cpp)
  target_link_libraries(kmeans_bench PRIVATE penstock::penstock)
  penstock_program(frames_bench frames_bench.cpp)
  target_link_libraries(frames_bench PRIVATE penstock::penstock)
endif()

if(TARGET penstock_formats)
  find_package(simdjson REQUIRED)
  penstock_program(records_bench records_bench.cpp)
  target_link_libraries(records_bench PRIVATE penstock::formats simdjson::simdjson)
  penstock_program(event_time_bench event_time/job.cpp)
  target_link_libraries(event_time_bench PRIVATE penstock::formats simdjson::simdjson)
endif()

if(TARGET penstock::persist)
  penstock_program(persist_bench persist_bench.cpp)
  target_link_libraries(persist_bench PRIVATE penstock::persist)
endif()

if(PENSTOCK_BUILD_CLUSTER AND TARGET penstock_formats AND TARGET penstock::persist)
  foreach(name gen job loops queries)
    penstock_program(nexmark_${name} nexmark/${name}.cpp)
  endforeach()
  target_compile_features(nexmark_gen PRIVATE cxx_std_20)
  target_link_libraries(nexmark_job PRIVATE penstock::penstock penstock::formats)
  target_link_libraries(nexmark_loops PRIVATE penstock_runtime_headers absl::flat_hash_map)
  target_link_libraries(nexmark_queries PRIVATE penstock::persist)
  penstock_program(dashboard_bench dashboard_bench.cpp)
  target_link_libraries(dashboard_bench PRIVATE penstock::dashboard penstock::formats)
  penstock_program(folder_bench folder_bench.cpp)
  target_link_libraries(folder_bench PRIVATE penstock::formats penstock::persist)
endif()

if(TARGET penstock::formats AND TARGET penstock::persist)
  penstock_program(rolled_bench rolled_bench.cpp)
  target_link_libraries(rolled_bench PRIVATE penstock::formats penstock::persist)
  penstock_program(many_keys_bench many_keys/main.cpp)
  target_link_libraries(many_keys_bench PRIVATE penstock::formats penstock::persist)
endif()

if(TARGET penstock::net AND TARGET penstock::persist)
  penstock_program(durable_bench durable_bench.cpp)
  target_link_libraries(durable_bench PRIVATE penstock::net penstock::persist)
endif()

if(TARGET penstock::postgres AND TARGET penstock::persist)
  penstock_program(postgres_bench postgres_bench.cpp)
  target_link_libraries(postgres_bench PRIVATE penstock::postgres penstock::persist)
  penstock_program(exchange_bench exchange_bench.cpp)
  target_link_libraries(exchange_bench PRIVATE penstock::postgres penstock::persist)
  penstock_program(standby_bench standby_bench.cpp)
  target_link_libraries(standby_bench PRIVATE penstock::postgres penstock::persist)
  if(TARGET penstock::kafka AND TARGET penstock::dashboard)
    penstock_program(reshard_bench ../runtime/postgres/resharded_copy.cpp)
    target_link_libraries(reshard_bench PRIVATE penstock::postgres penstock::persist penstock::kafka penstock::formats penstock::dashboard)
    set_target_properties(reshard_bench PROPERTIES EXCLUDE_FROM_ALL ON)  # the tests compile the same file
  endif()
endif()

if(TARGET penstock::parquet)
  penstock_program(parquet_bench parquet_bench.cpp)
  target_link_libraries(parquet_bench PRIVATE penstock::parquet)
endif()

if(PENSTOCK_BUILD_CLUSTER AND TARGET penstock::parquet AND TARGET penstock::persist)
  penstock_program(jobs_bench jobs/main.cpp)
  target_link_libraries(jobs_bench PRIVATE penstock::penstock penstock::parquet penstock::persist)
endif()

penstock_program(idle_bench idle_bench.cpp)
target_link_libraries(idle_bench PRIVATE penstock_runtime)

penstock_program(twenty_nodes twenty_nodes.cpp)
target_link_libraries(twenty_nodes PRIVATE penstock_runtime)
set_target_properties(twenty_nodes PROPERTIES UNITY_BUILD OFF)  # nodes_table.py looks for the command of this file

if(PENSTOCK_BUILD_CLUSTER AND TARGET penstock::s3 AND TARGET penstock::formats AND TARGET penstock::persist)
  penstock_program(s3_bench s3/main.cpp)
  target_link_libraries(s3_bench PRIVATE penstock::penstock penstock::formats penstock::persist penstock::s3)
endif()

find_package(benchmark QUIET)
if(NOT benchmark_FOUND)
  message(STATUS "Google Benchmark is not installed: without the micro-benchmarks")
  return()
endif()

penstock_program(codec_bench codec_bench.cpp)
target_link_libraries(codec_bench PRIVATE penstock_runtime benchmark::benchmark)

if(PENSTOCK_BUILD_CLUSTER)
  penstock_program(scheduler_core_bench scheduler_core_bench.cpp)
  target_link_libraries(scheduler_core_bench PRIVATE penstock_scheduler_core benchmark::benchmark)
endif()

# Measures the time and allocations of every node for one element. nodes.sh writes docs/look-up/benchmarks.md from the
# results.
penstock_program(nodes_bench nodes/measure.cpp nodes/stateless.cpp nodes/stateful.cpp nodes/windows.cpp
                 nodes/joins.cpp nodes/timed.cpp nodes/loops.cpp)
target_link_libraries(nodes_bench PRIVATE penstock_runtime benchmark::benchmark)
