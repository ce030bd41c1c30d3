# A user's project for compose_test.py, which adds examples/sales.cpp. The SDK image lacks libuv.
cmake_minimum_required(VERSION 3.25)
project(shop CXX)
find_package(penstock REQUIRED)

add_executable(sales sales.cpp)
target_link_libraries(sales PRIVATE penstock::penstock penstock::formats penstock::persist)

add_library(factor SHARED factor.cpp)
set_target_properties(factor PROPERTIES VERSION 1.2 SOVERSION 1 COMPILE_DEFINITIONS FACTOR=2)
target_link_libraries(factor PRIVATE -Wl,--no-as-needed uv)

add_executable(products products.cpp)
target_compile_definitions(products PRIVATE WITH_COMPONENTS)
target_link_libraries(products PRIVATE factor penstock::penstock penstock::kafka penstock::parquet)
