# The dashboard. Its pages are embedded in the program.
find_package(prometheus-cpp REQUIRED COMPONENTS core)
find_package(nlohmann_json REQUIRED)

set(pages ${CMAKE_CURRENT_SOURCE_DIR}/pages)
set(dashboard_files
  ${pages}/icon.svg ${pages}/index.html ${pages}/base.css ${pages}/graph.css ${pages}/pages.css
  ${pages}/profile.css ${pages}/profile.js ${pages}/flame.js
  ${pages}/app.js ${pages}/overview_page.js ${pages}/stream_page.js ${pages}/errors_page.js ${pages}/rows.js
  ${pages}/elements.js ${pages}/elements.css
  ${pages}/workers_page.js ${pages}/tables.js ${pages}/timeline.js ${pages}/graph.js ${pages}/layout.js
  ${pages}/plots.js ${pages}/dom.js ${pages}/words.js ${pages}/ended.js ${pages}/progress.js ${pages}/copies.js
  ${pages}/zoom.js ${pages}/chart.js ${pages}/futures.js)

add_custom_command(
  OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/assets.cpp
  COMMAND ${CMAKE_COMMAND} -DOUTPUT=${CMAKE_CURRENT_BINARY_DIR}/assets.cpp
          "-DFILES=${dashboard_files}" -P ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
  DEPENDS ${dashboard_files} ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
  COMMENT "Embedding the dashboard's pages"
  VERBATIM)

penstock_library(penstock_dashboard
  ${CMAKE_CURRENT_BINARY_DIR}/assets.cpp
  allowed_hosts.cpp
  copies.cpp
  dashboard_login.cpp
  elements_json.cpp
  ended_json.cpp
  errors_json.cpp
  http_connection.cpp
  http_parser.cpp
  json.cpp
  metrics.cpp
  profiles.cpp
  progress_json.cpp
  router.cpp
  server.cpp
  streams_json.cpp
  tickets.cpp
  traffic.cpp)
penstock_use_boost(penstock_dashboard)
target_link_libraries(penstock_dashboard
  PUBLIC penstock_scheduler_monitor absl::status absl::statusor
  PRIVATE penstock_runtime penstock_asio penstock_peer_user fmt::fmt prometheus-cpp::core spdlog::spdlog
          OpenSSL::Crypto absl::strings $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
