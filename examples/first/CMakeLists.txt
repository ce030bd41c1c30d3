cmake_minimum_required(VERSION 3.25)
project(first CXX)
find_package(penstock REQUIRED)
add_executable(first main.cpp)
target_link_libraries(first PRIVATE penstock::penstock)
penstock_fast_rebuild(first)  # optional: a precompiled header and a faster linker
