# Finds the libraries that Penstock uses. deploy/packages.txt lists their Debian packages.
set(CMAKE_FIND_PACKAGE_TARGETS_GLOBAL ON)  # so that a parent project can link our libraries
set(THREADS_PREFER_PTHREAD_FLAG ON)
find_package(Threads REQUIRED)
find_package(absl REQUIRED)
if(PENSTOCK_BUILD_CLUSTER)
  # gRPC comes first, because it finds Protobuf in the way that it needs. Protobuf's own package fails after CMake's
  # module FindProtobuf, and not every distribution has that package.
  find_package(gRPC REQUIRED CONFIG)
  if(NOT TARGET protobuf::libprotobuf)
    find_package(Protobuf REQUIRED)
  endif()
  find_package(fmt REQUIRED)
  find_package(spdlog REQUIRED)
  find_package(OpenSSL REQUIRED COMPONENTS Crypto SSL)

  # penstock_restinio has the libraries to link for RESTinio and its HTTP parser.
  find_package(restinio REQUIRED)
  if(restinio_VERSION VERSION_GREATER_EQUAL 0.7)
    set(PENSTOCK_LINKS_RESTINIO ON)
    set(penstock_restinio restinio::restinio)
  else()
    # The target of RESTinio 0.6 defines macros which would change Asio's headers for a part of the program only.
    set(PENSTOCK_LINKS_RESTINIO OFF)
    set(penstock_restinio http_parser)
  endif()
endif()

find_path(ASIO_INCLUDE_DIR asio.hpp REQUIRED)
if(NOT TARGET penstock_asio_headers)
  add_library(penstock_asio_headers INTERFACE)
  target_include_directories(penstock_asio_headers SYSTEM INTERFACE
                             $<BUILD_INTERFACE:${ASIO_INCLUDE_DIR}>)  # the installed package finds Asio itself
  # Whether Asio 1.22 uses std::aligned_alloc depends on the headers that were included before it. So one file of a
  # program could allocate memory that another file frees in a different way.
  # With Clang, Asio needs ASIO_HAS_CO_AWAIT to use the coroutines of C++20.
  target_compile_definitions(penstock_asio_headers INTERFACE
    ASIO_STANDALONE ASIO_SEPARATE_COMPILATION ASIO_DISABLE_STD_ALIGNED_ALLOC
    $<$<CXX_COMPILER_ID:Clang>:ASIO_HAS_CO_AWAIT>)
  target_link_libraries(penstock_asio_headers INTERFACE Threads::Threads)
endif()
