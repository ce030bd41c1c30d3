# Installs headers, libraries, programs and the package for find_package(penstock). `cpack` makes Debian packages of them.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)
set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/penstock)

# penstock_install(COMPONENT TARGETS...) installs a component for find_package(penstock COMPONENTS ...).
set(penstock_components)
macro(penstock_install component)
  list(APPEND penstock_components ${component})
  install(TARGETS ${ARGN} EXPORT penstock_${component}
          ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT dev)
  install(EXPORT penstock_${component} NAMESPACE penstock:: DESTINATION ${package_dir}
          FILE penstock-${component}.cmake COMPONENT dev)
endmacro()

set_target_properties(penstock_runtime PROPERTIES EXPORT_NAME runtime)
penstock_install(runtime penstock_asio_headers penstock_asio penstock_runtime_headers penstock_runtime
                 penstock_runtime_pch)
set(folders runtime)
if(TARGET penstock_formats)
  penstock_install(formats penstock_formats)
  list(APPEND folders runtime/formats)
endif()
if(TARGET penstock_parquet)
  penstock_install(parquet penstock_parquet)
  list(APPEND folders runtime/parquet)
  install(FILES ${CMAKE_CURRENT_LIST_DIR}/arrow.cmake DESTINATION ${package_dir} COMPONENT dev)
  get_target_property(penstock_arrow_major penstock::arrow ARROW_MAJOR)
  get_target_property(penstock_arrow_folder penstock::arrow ARROW_FOLDER)
endif()
if(TARGET penstock_persist)
  penstock_install(persist penstock_persist)
  list(APPEND folders runtime/persist)
endif()
if(TARGET penstock_s3)
  penstock_install(s3 penstock_s3)
  list(APPEND folders runtime/s3)
endif()
if(PENSTOCK_BUILD_CLUSTER)
  set_target_properties(penstock_plugin PROPERTIES EXPORT_NAME plugin)
  set_target_properties(penstock_plugin_host PROPERTIES EXPORT_NAME plugin_host)
  penstock_install(dashboard
    penstock_peer_user penstock_profile penstock_scheduler_monitor penstock_dashboard penstock_stream_dashboard)
  penstock_install(cluster
    penstock_proto penstock_globals penstock_transport penstock_scheduler_core penstock_scheduler penstock_worker_core penstock_worker penstock_client_core
    penstock_client penstock penstock_penstock_pch penstock_plugin penstock_plugin_host penstock_command_line)
  list(APPEND folders client worker)
  install(TARGETS penstock-scheduler penstock-worker penstock-cli
          RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT programs)
endif()
if(PENSTOCK_BUILD_CONNECTORS)
  foreach(connector tls net kafka mqtt)
    penstock_install(${connector} penstock_${connector})
  endforeach()
endif()
if(TARGET penstock_postgres)
  penstock_install(postgres penstock_postgres)
endif()
if(TARGET penstock_schemas)
  penstock_install(schemas penstock_schemas)
endif()
if(PENSTOCK_BUILD_CONNECTORS OR TARGET penstock_postgres)
  list(APPEND folders runtime/connectors)
endif()
foreach(folder IN LISTS folders)
  install(DIRECTORY ${PROJECT_SOURCE_DIR}/${folder}/include/penstock
          DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT dev)
endforeach()

install(FILES ${penstock_settings_header} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/penstock/detail COMPONENT dev)
include(${CMAKE_CURRENT_LIST_DIR}/pkg_config.cmake)

configure_package_config_file(
  ${PROJECT_SOURCE_DIR}/deploy/cmake/penstock-config.cmake.in
  ${PROJECT_BINARY_DIR}/penstock-config.cmake
  INSTALL_DESTINATION ${package_dir})
# Released programs keep working, also before version 1.0.
write_basic_package_version_file(${PROJECT_BINARY_DIR}/penstock-config-version.cmake
                                 COMPATIBILITY SameMajorVersion)
install(FILES ${PROJECT_BINARY_DIR}/penstock-config.cmake
              ${PROJECT_BINARY_DIR}/penstock-config-version.cmake
              ${CMAKE_CURRENT_LIST_DIR}/fast_rebuild.cmake
        DESTINATION ${package_dir} COMPONENT dev)

if(PROJECT_IS_TOP_LEVEL)
  include(${PROJECT_SOURCE_DIR}/deploy/cmake/packages.cmake)
endif()
