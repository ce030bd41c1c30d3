# The programs of ../native.sh. They are a separate project, because they use an installed Penstock.
cmake_minimum_required(VERSION 3.25)
project(native_peers CXX)
set(CMAKE_CXX_STANDARD 20)
find_package(Threads REQUIRED)
link_libraries(Threads::Threads)

find_package(penstock REQUIRED)
foreach(name with_penstock shapes memory)
  add_executable(${name} ${name}.cpp)
  target_link_libraries(${name} PRIVATE penstock::penstock)
endforeach()
add_executable(with_loop with_loop.cpp)
add_executable(relay relay.cpp)

find_package(gRPC CONFIG REQUIRED)
add_executable(with_grpc with_grpc.cpp)
target_link_libraries(with_grpc PRIVATE gRPC::grpc++ absl::synchronization)

find_package(TBB REQUIRED)
add_executable(with_tbb with_tbb.cpp)
target_link_libraries(with_tbb PRIVATE TBB::tbb)

set(MPI_CXX_SKIP_MPICXX ON)
find_package(MPI REQUIRED COMPONENTS CXX)
add_executable(with_mpi with_mpi.cpp)
target_link_libraries(with_mpi PRIVATE MPI::MPI_CXX)
add_library(loopback SHARED loopback.cpp)

find_library(ZMQ zmq REQUIRED)
add_executable(with_zmq with_zmq.cpp)
target_link_libraries(with_zmq PRIVATE ${ZMQ})
