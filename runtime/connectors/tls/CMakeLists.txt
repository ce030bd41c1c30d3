# The part of TLS that penstock::net and penstock::mqtt share. Programs do not link it themselves.
penstock_connector(tls tls_context.cpp tls_failure.cpp tls_identity.cpp)
target_link_libraries(penstock_tls PRIVATE OpenSSL::SSL)
