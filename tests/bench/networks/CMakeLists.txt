# networks.sh builds this project against two installed versions of Penstock.
cmake_minimum_required(VERSION 3.25)
project(networks_bench CXX)
find_package(penstock REQUIRED)
add_executable(networks_bench networks_bench.cpp)
target_link_libraries(networks_bench PRIVATE penstock::penstock)
