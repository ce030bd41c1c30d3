# MQTT, with libmosquitto. Public headers do not include its headers.
find_package(PkgConfig REQUIRED)
pkg_check_modules(penstock_libmosquitto REQUIRED IMPORTED_TARGET GLOBAL libmosquitto)

penstock_connector(mqtt connection.cpp durable_subscriber.cpp from_mqtt.cpp settings.cpp subscription.cpp to_mqtt.cpp wire.cpp)
target_link_libraries(penstock_mqtt PRIVATE PkgConfig::penstock_libmosquitto penstock_tls OpenSSL::SSL)
