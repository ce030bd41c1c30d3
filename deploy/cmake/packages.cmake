# The Debian packages that `cpack` makes: `penstock` with the programs, and `libpenstock-dev` for applications.
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_CONTACT "The Penstock developers")
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_COMPONENTS_ALL dev)
if(PENSTOCK_BUILD_CLUSTER)
  list(APPEND CPACK_COMPONENTS_ALL programs)
endif()

set(CPACK_DEBIAN_PROGRAMS_PACKAGE_NAME penstock)
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_SECTION net)
set(CPACK_COMPONENT_PROGRAMS_DESCRIPTION "Scheduler and workers of a Penstock cluster")
set(CPACK_DEBIAN_PROGRAMS_PACKAGE_SHLIBDEPS ON)
# Profiles and crash reports load libdw with dlopen(), which dpkg-shlibdeps does not see.
if(PENSTOCK_BUILD_CLUSTER)
  set(CPACK_DEBIAN_PACKAGE_RECOMMENDS libdw1)
endif()

# dpkg-shlibdeps finds no dependencies of static libraries.
set(kinds "dev")
if(NOT PENSTOCK_BUILD_CLUSTER AND NOT PENSTOCK_BUILD_CONNECTORS)
  set(kinds "local.* dev")
  if(TARGET penstock_s3)
    set(kinds "(local|s3).* dev")
  endif()
endif()
file(STRINGS ${PROJECT_SOURCE_DIR}/deploy/packages.txt dev_packages REGEX "^[a-z0-9 ]*${kinds}: ")
list(TRANSFORM dev_packages REPLACE "^.*: " "")
list(JOIN dev_packages ", " CPACK_DEBIAN_DEV_PACKAGE_DEPENDS)
set(CPACK_DEBIAN_DEV_PACKAGE_NAME libpenstock-dev)
set(CPACK_DEBIAN_DEV_PACKAGE_SECTION libdevel)
set(CPACK_COMPONENT_DEV_DESCRIPTION "Time-aware streams whose heavy functions run on a cluster: headers and libraries")

# Debian expects the licence of each package at this path. `cmake --install` leaves these files out.
foreach(component IN LISTS CPACK_COMPONENTS_ALL)
  string(TOUPPER ${component} upper)
  install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION share/doc/${CPACK_DEBIAN_${upper}_PACKAGE_NAME}
          RENAME copyright COMPONENT ${component} EXCLUDE_FROM_ALL)
endforeach()
# CPack also offers a source package, which must have neither builds nor the keys of a cluster.
set(CPACK_SOURCE_IGNORE_FILES "/[.]git/" "/[.]env$" "/client[.]json" "/__pycache__/"
    "^${PROJECT_SOURCE_DIR}/(build|build-[^/]*|[.]cache)/")
include(CPack)
