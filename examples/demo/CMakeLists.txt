find_package(nlohmann_json REQUIRED)
find_package(ZLIB REQUIRED)
penstock_program(penstock-demo main.cpp word_count.cpp)
target_link_libraries(penstock-demo PRIVATE
  penstock::penstock penstock_command_line nlohmann_json::nlohmann_json fmt::fmt ZLIB::ZLIB absl::flat_hash_map)
# Most of the demo's run time is in this file, so a build for debugging optimises it too.
if(NOT PENSTOCK_SANITIZE)
  set_property(SOURCE word_count.cpp PROPERTY COMPILE_OPTIONS $<$<CONFIG:Debug>:-O2>)
endif()
if(TARGET penstock::persist)
  target_link_libraries(penstock-demo PRIVATE penstock::persist)
  target_compile_definitions(penstock-demo PRIVATE PENSTOCK_DEMO_PERSISTS)
endif()
