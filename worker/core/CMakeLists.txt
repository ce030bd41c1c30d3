penstock_library(penstock_worker_core abandoned.cpp core.cpp fleet.cpp followers.cpp slow_tasks.cpp)
target_link_libraries(penstock_worker_core PUBLIC absl::cord)
# The core uses only one header of the runtime: check.hpp.
target_include_directories(penstock_worker_core
                           PRIVATE ${PROJECT_SOURCE_DIR}/runtime/include)
