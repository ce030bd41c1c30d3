// Compiles Asio once. Programs only compile its declarations, because penstock_asio_headers defines a macro for that.
#include <asio/impl/src.hpp>
