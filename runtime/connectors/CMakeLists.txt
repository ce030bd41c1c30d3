# Sources and sinks for networks, Kafka and MQTT. There is one library for each dependency.
option(PENSTOCK_BUILD_CONNECTORS "Build the connectors: penstock::net, kafka and mqtt" ${PENSTOCK_BUILD_CLUSTER})
add_custom_target(penstock-connectors)  # builds all of them

# penstock_connector(NAME SOURCES...) defines the library penstock::NAME and installs it.
function(penstock_connector name)
  penstock_public_library(penstock_${name} ${ARGN})
  target_include_directories(penstock_${name} PUBLIC
    $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/runtime/connectors/include> $<INSTALL_INTERFACE:include>)
  target_link_libraries(penstock_${name} PUBLIC penstock_runtime)
  set_target_properties(penstock_${name} PROPERTIES EXPORT_NAME ${name})
  add_library(penstock::${name} ALIAS penstock_${name})
  add_dependencies(penstock-connectors penstock_${name})
endfunction()

if(NOT PENSTOCK_BUILD_CONNECTORS)
  if(PENSTOCK_BUILD_POSTGRES)  # alone, for programs that keep their state there
    add_subdirectory(postgres)
  endif()
  return()
endif()

find_package(OpenSSL 3.0 REQUIRED COMPONENTS SSL Crypto)
add_subdirectory(tls)
add_subdirectory(journal)
add_subdirectory(kafka)
add_subdirectory(mqtt)
add_subdirectory(net)
add_subdirectory(postgres)
add_subdirectory(schemas)
