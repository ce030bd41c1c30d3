# TCP, HTTP and WebSocket, with Boost.Asio and Boost.Beast.
if(POLICY CMP0167)
  cmake_policy(SET CMP0167 OLD)  # a package with only the headers may lack BoostConfig.cmake
endif()
find_package(Boost 1.74 REQUIRED)

penstock_connector(net
  bearer_token.cpp
  channel.cpp
  from_http_server.cpp
  from_tcp.cpp
  from_websocket.cpp
  listener.cpp
  loop_executor.cpp
  reading_connection.cpp
  tls_session.cpp
  to_tcp.cpp
  to_websocket.cpp
  uplink.cpp)
target_link_libraries(penstock_net PRIVATE penstock_tls OpenSSL::SSL)
# Only our .cpp files include the headers of Boost, so programs that link this library do not need it.
target_include_directories(penstock_net SYSTEM PRIVATE ${Boost_INCLUDE_DIRS})
# With Clang, Boost.Asio needs this macro to use the coroutines of C++20.
target_compile_definitions(penstock_net PRIVATE $<$<CXX_COMPILER_ID:Clang>:BOOST_ASIO_HAS_CO_AWAIT>)
