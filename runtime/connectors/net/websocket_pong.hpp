// Names the header with which to_websocket() and from_websocket() agree on the meaning of a pong. With it, a pong
// confirms that the earlier messages were delivered.
#pragma once

namespace penstock::net {

// The client sends this header and value in the handshake. They ask the server to answer a ping only after it has
// delivered all earlier messages.
inline constexpr const char* kPongHeader = "Penstock-Pong";
inline constexpr const char* kPongAfterDelivery = "after-delivery";

}  // namespace penstock::net
