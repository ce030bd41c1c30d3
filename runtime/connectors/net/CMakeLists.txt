# TCP, HTTP and WebSocket, with Boost.Asio and Boost.Beast.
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
penstock_use_boost(penstock_net)
