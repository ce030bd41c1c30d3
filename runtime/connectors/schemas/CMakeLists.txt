# Avro, Protobuf and Debezium with a schema registry. Public headers include none of the libraries that it uses.
if(NOT TARGET penstock_formats)
  message(STATUS "penstock::formats not found: penstock::schemas is not built")
  return()
endif()
find_package(CURL 7.76 QUIET)
find_package(nlohmann_json QUIET)
if(NOT TARGET protobuf::libprotobuf)
  find_package(Protobuf QUIET)
endif()
# The parser of .proto files is in libprotobuf, but Debian has its header in another package.
if(TARGET protobuf::libprotobuf)
  get_target_property(protobuf_folders protobuf::libprotobuf INTERFACE_INCLUDE_DIRECTORIES)
  find_path(protobuf_parser google/protobuf/compiler/parser.h HINTS ${protobuf_folders} NO_CACHE)
endif()
if(NOT CURL_FOUND OR NOT nlohmann_json_FOUND OR NOT protobuf_parser)
  message(STATUS "libcurl, nlohmann_json or Protobuf with libprotoc-dev not found: penstock::schemas is not built")
  return()
endif()

penstock_connector(schemas
  avro/as_json.cpp
  avro/input.cpp
  avro/plan.cpp
  avro/scalars.cpp
  avro/schema.cpp
  avro/writer.cpp
  connect_json.cpp
  debezium.cpp
  framing.cpp
  http.cpp
  json_rows.cpp
  message_value.cpp
  protobuf.cpp
  registry.cpp
  registry_client.cpp
  unchanged_values.cpp)
# As an object file of its own, it brings Protobuf's full runtime only into the programs that read Protobuf.
set_source_files_properties(protobuf.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_link_libraries(penstock_schemas
  PUBLIC penstock_formats
  PRIVATE CURL::libcurl protobuf::libprotobuf $<BUILD_INTERFACE:nlohmann_json::nlohmann_json> absl::strings absl::time)
