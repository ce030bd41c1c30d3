# task_costs.sh builds this project against two installed versions of Penstock.
cmake_minimum_required(VERSION 3.25)
project(task_costs CXX)
find_package(penstock REQUIRED)
foreach(source trivial_bench.cpp kmeans_bench.cpp graphs/graphs_bench.cpp)
  cmake_path(GET source STEM name)
  add_executable(${name} ../${source})
  target_link_libraries(${name} PRIVATE penstock::penstock)
endforeach()
