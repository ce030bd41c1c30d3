# The program of upgrade_test.py. released.sh builds it with both versions of Penstock.
cmake_minimum_required(VERSION 3.25)
project(stream CXX)
find_package(penstock REQUIRED)
add_executable(stream stream.cpp)
target_link_libraries(stream PRIVATE penstock::penstock)
