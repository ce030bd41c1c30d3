// How to_websocket() and from_websocket() agree on the meaning of a pong.
#pragma once

namespace penstock::net {

// A header of the handshake. It asks the server to answer a ping only after it has delivered all earlier messages.
inline constexpr const char* kPongHeader = "Penstock-Pong";
inline constexpr const char* kPongAfterDelivery = "after-delivery";

}  // namespace penstock::net
