# Local clusters and init(): the only code that uses client, scheduler and worker together. Applications link this
# target.
penstock_public_library(penstock from_environment.cpp init.cpp local_cluster.cpp)
set_target_properties(penstock PROPERTIES UNITY_BUILD OFF)  # programs without Client::local() must not link a scheduler
target_link_libraries(penstock
  PUBLIC penstock_client penstock_runtime
  PRIVATE penstock_globals penstock_scheduler penstock_worker)

# For tasks or pipelines in shared libraries that a program loads. The library links penstock::plugin, which has headers
# only. The program links penstock::plugin_host, which exports all of Penstock, so that there is only one copy.
add_library(penstock_plugin INTERFACE)
target_include_directories(penstock_plugin INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/client/include>)
target_link_libraries(penstock_plugin INTERFACE penstock_runtime_headers penstock_asio_headers absl::config)
add_library(penstock::plugin ALIAS penstock_plugin)

add_library(penstock_plugin_host INTERFACE)
target_link_libraries(penstock_plugin_host INTERFACE penstock)
target_link_options(penstock_plugin_host INTERFACE -rdynamic
  # With the namespace, because the installed package has only these names.
  "-Wl,--whole-archive,$<TARGET_FILE:penstock::penstock>,$<TARGET_FILE:penstock::penstock_client>,$<TARGET_FILE:penstock::runtime>,$<TARGET_FILE:penstock::penstock_asio>,--no-whole-archive")
add_library(penstock::plugin_host ALIAS penstock_plugin_host)
add_library(penstock::penstock ALIAS penstock)
penstock_precompiled(penstock_pch penstock <penstock/penstock.hpp>)
add_library(penstock::penstock_client ALIAS penstock_client)

# penstock::dashboard, for programs without a cluster.
penstock_public_library(penstock_stream_dashboard dashboard.cpp)
set_target_properties(penstock_stream_dashboard PROPERTIES EXPORT_NAME dashboard)
add_library(penstock::dashboard ALIAS penstock_stream_dashboard)
target_include_directories(penstock_stream_dashboard PUBLIC
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/client/include> $<INSTALL_INTERFACE:include>)
target_link_libraries(penstock_stream_dashboard PUBLIC penstock_runtime PRIVATE penstock_dashboard penstock_profile)
