// Names the HTTP header with which to_websocket() asks from_websocket() to confirm messages. WebSocket has no
// acknowledgements, so to_websocket() sends a ping after its messages, and takes the pong as their confirmation. That
// is right only if the server answers the ping after it has delivered these messages, and not as soon as it reads it.
#pragma once

namespace penstock::net {

// The client sends this header and value in the handshake. They ask the server to answer a ping only after it has
// delivered all earlier messages.
inline constexpr const char* kPongHeader = "Penstock-Pong";
inline constexpr const char* kPongAfterDelivery = "after-delivery";

}  // namespace penstock::net
