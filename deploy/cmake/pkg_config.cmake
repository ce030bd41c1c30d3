# Installs a file for pkg-config for each component. The files find the installation relative to themselves, so it can move.

# penstock_pkg_config(NAME TARGET DESCRIPTION [REQUIRES ...] [CFLAGS ...] [LIBS ...] [VARIABLE NAME=VALUE])
# installs NAME.pc if the target exists.
# The libraries are static, so the files have no private parts. Each library in LIBS comes before those that it uses.
function(penstock_pkg_config name target description)
  if(NOT TARGET ${target})
    return()
  endif()
  cmake_parse_arguments(arg "" VARIABLE "REQUIRES;CFLAGS;LIBS" ${ARGN})
  # The options of the target, such as --undefined, are the same for all build systems.
  get_target_property(options ${target} INTERFACE_LINK_OPTIONS)
  if(options AND NOT options MATCHES "\\$<")
    list(PREPEND arg_LIBS ${options})
  endif()
  foreach(field REQUIRES CFLAGS LIBS)
    list(JOIN arg_${field} " " ${field})
  endforeach()
  set(folder ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
  file(RELATIVE_PATH to_prefix ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_PREFIX})
  file(RELATIVE_PATH to_headers ${CMAKE_INSTALL_PREFIX} ${CMAKE_INSTALL_FULL_INCLUDEDIR})
  file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/pkgconfig/${name}.pc @ONLY CONTENT [[
prefix=${pcfiledir}/@to_prefix@
libdir=${pcfiledir}/..
includedir=${prefix}/@to_headers@
@arg_VARIABLE@

Name: @name@
Description: @description@
Version: @PROJECT_VERSION@
Requires: @REQUIRES@
Cflags: @CFLAGS@
Libs: -L${libdir} @LIBS@
]])
  install(FILES ${PROJECT_BINARY_DIR}/pkgconfig/${name}.pc DESTINATION ${folder} COMPONENT dev)
endfunction()

set(cflags ${penstock_asio_definitions} ${penstock_clang_definitions})
list(TRANSFORM cflags PREPEND -D)
list(APPEND cflags ${penstock_clang_options} -pthread [[-I${includedir}]])
if(NOT ASIO_INCLUDE_DIR STREQUAL "/usr/include")
  list(APPEND cflags -I${ASIO_INCLUDE_DIR})
endif()
if(penstock_environment)  # the dynamic linker does not search there
  set(search_path -Wl,-rpath,${penstock_environment}/lib)
endif()

get_target_property(iconv Iconv::Iconv INTERFACE_LINK_LIBRARIES)
list(FILTER iconv INCLUDE REGEX "libiconv")  # glibc needs no such library
penstock_pkg_config(penstock-runtime penstock_runtime "Penstock's local streams"
  REQUIRES absl_status absl_statusor absl_inlined_vector absl_time CFLAGS ${cflags}
  LIBS -lpenstock_runtime -lpenstock_asio ${iconv} ${penstock_link_options} ${search_path} -pthread -ldl)
penstock_pkg_config(penstock-dashboard penstock_stream_dashboard "Penstock's dashboard without a cluster"
  REQUIRES penstock-runtime prometheus-cpp-core spdlog fmt libcrypto
  LIBS -lpenstock_stream_dashboard -lpenstock_dashboard -lpenstock_scheduler_monitor -lpenstock_profile -lpenstock_peer_user)
set(cluster_requires penstock-dashboard grpc++ protobuf absl_cord absl_hash absl_synchronization libssl libcrypto)
set(cluster_libs -lpenstock_client_core -lpenstock_scheduler -lpenstock_scheduler_core -lpenstock_worker -lpenstock_worker_core
                 -lpenstock_globals -lpenstock_transport -lpenstock_proto)
penstock_pkg_config(penstock penstock "Time-aware streams whose heavy functions run on a cluster"
  REQUIRES ${cluster_requires} LIBS -lpenstock -lpenstock_client ${cluster_libs})
penstock_pkg_config(penstock-plugin penstock_plugin "A shared library for a program that links penstock-plugin-host"
  REQUIRES absl_config CFLAGS ${cflags} LIBS ${penstock_link_options})
set(exported penstock penstock_client penstock_runtime penstock_asio)
list(TRANSFORM exported REPLACE ".+" [[${libdir}/lib\0.a]])
list(JOIN exported "," exported)
penstock_pkg_config(penstock-plugin-host penstock_plugin_host "A program that exports Penstock to its plug-ins"
  REQUIRES ${cluster_requires} LIBS -rdynamic -Wl,--whole-archive,${exported},--no-whole-archive ${cluster_libs})

# formats loads a shared simdjson itself: see json/private_simdjson.hpp.
if(TARGET penstock_formats)
  get_target_property(simdjson_type simdjson::simdjson TYPE)
  if(NOT simdjson_type STREQUAL "SHARED_LIBRARY")
    set(simdjson simdjson)
  endif()
endif()
penstock_pkg_config(penstock-formats penstock_formats "CSV, JSON and compressed files for Penstock"
  REQUIRES penstock-runtime zlib libzstd ${simdjson} LIBS -lpenstock_formats)
if(TARGET penstock_parquet)
  get_target_property(arrow penstock::arrow INTERFACE_LINK_LIBRARIES)
  get_target_property(arrow_options penstock::arrow INTERFACE_LINK_OPTIONS)
  if(arrow STREQUAL "Parquet::parquet_shared")
    set(arrow REQUIRES parquet)
  else()
    # pkg-config --define-variable=arrow=FOLDER names another place of pyarrow's libraries.
    set(arrow ${arrow_options} ${arrow} -Wl,-rpath,${penstock_arrow_folder})
    string(REPLACE "${penstock_arrow_folder}" [[${arrow}]] arrow "${arrow}")
    list(APPEND arrow VARIABLE arrow=${penstock_arrow_folder})
  endif()
endif()
penstock_pkg_config(penstock-parquet penstock_parquet "Parquet files for Penstock"
  REQUIRES penstock-formats LIBS -lpenstock_parquet ${arrow})
penstock_pkg_config(penstock-persist penstock_persist "Snapshots of Penstock's streams"
  REQUIRES penstock-runtime sqlite3 LIBS -lpenstock_persist)
penstock_pkg_config(penstock-s3 penstock_s3 "Objects in S3 for Penstock"
  REQUIRES penstock-runtime libcurl pugixml libssl libcrypto LIBS -lpenstock_s3)
penstock_pkg_config(penstock-postgres penstock_postgres "PostgreSQL for Penstock"
  REQUIRES penstock-formats libpq LIBS -lpenstock_postgres)
penstock_pkg_config(penstock-kafka penstock_kafka "Kafka for Penstock" REQUIRES penstock-runtime rdkafka LIBS -lpenstock_kafka)
penstock_pkg_config(penstock-schemas penstock_schemas "Avro, Protobuf and Debezium for Penstock"
  REQUIRES penstock-formats libcurl protobuf LIBS -lpenstock_schemas)
penstock_pkg_config(penstock-mqtt penstock_mqtt "MQTT for Penstock"
  REQUIRES penstock-runtime libmosquitto libssl libcrypto LIBS -lpenstock_mqtt -lpenstock_tls)
penstock_pkg_config(penstock-net penstock_net "TCP, HTTP and WebSocket for Penstock"
  REQUIRES penstock-runtime libssl libcrypto LIBS -lpenstock_net -lpenstock_tls)
