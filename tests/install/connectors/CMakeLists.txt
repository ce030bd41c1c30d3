# Links every part of the installed connectors, so that the package must name all libraries that they need.
cmake_minimum_required(VERSION 3.25)
project(connectors LANGUAGES CXX)
find_package(penstock REQUIRED COMPONENTS net kafka mqtt postgres schemas)
add_executable(net_consumer ../consumer/net.cpp)
target_link_libraries(net_consumer PRIVATE "$<LINK_LIBRARY:WHOLE_ARCHIVE,penstock::net,penstock::kafka,penstock::mqtt,penstock::postgres,penstock::schemas>")
