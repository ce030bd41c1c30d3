# The scheduler: the core, and around it the driver, the gRPC service and the dashboard.
add_subdirectory(core)
add_subdirectory(dashboard)

penstock_library(penstock_scheduler
  driver.cpp
  program_store.cpp
  server.cpp
  service.cpp
  wire.cpp)
target_link_libraries(penstock_scheduler PUBLIC
  penstock_scheduler_core penstock_dashboard penstock_transport penstock_runtime
  absl::status absl::statusor spdlog::spdlog)

penstock_library(penstock_scheduler_options options.cpp)
target_link_libraries(penstock_scheduler_options PUBLIC penstock_scheduler PRIVATE penstock_command_line)
penstock_program(penstock-scheduler main.cpp)
target_link_libraries(penstock-scheduler PRIVATE penstock_scheduler_options)

# The dashboard in a terminal.
penstock_program(penstock-cli cli/http.cpp cli/main.cpp cli/report.cpp cli/state_file.cpp)
set_target_properties(penstock-cli PROPERTIES OUTPUT_NAME penstock)
find_package(nlohmann_json REQUIRED)
target_link_libraries(penstock-cli
  PRIVATE penstock_asio penstock_command_line penstock_runtime fmt::fmt ${penstock_restinio}
          nlohmann_json::nlohmann_json $<TARGET_NAME_IF_EXISTS:penstock_persist>)
target_compile_definitions(penstock-cli PRIVATE PENSTOCK_HAS_LLHTTP=$<BOOL:${PENSTOCK_LINKS_RESTINIO}>
                           PENSTOCK_HAS_PERSIST=$<TARGET_EXISTS:penstock_persist>)
target_compile_options(penstock-cli PRIVATE -O0)  # its speed does not matter
