# Paths that begin with s3://. The public header includes none of the libraries that this one uses.
# It is built if they are found. -DPENSTOCK_BUILD_S3=ON requires them, and OFF leaves it out.
set(wanted QUIET)
if(PENSTOCK_BUILD_S3)
  set(wanted REQUIRED)
elseif(DEFINED PENSTOCK_BUILD_S3)
  return()
endif()
foreach(package "CURL;7.76" pugixml "OpenSSL;3.0" nlohmann_json)
  find_package(${package} ${wanted})
  list(GET package 0 name)
  if(NOT ${name}_FOUND)
    message(STATUS "${name} not found: penstock::s3 is not built")
    return()
  endif()
endforeach()

penstock_public_library(penstock_s3
  answer.cpp
  authorities.cpp
  credential_cache.cpp
  credential_chain.cpp
  credential_services.cpp
  encoding.cpp
  http.cpp
  listing.cpp
  profiles.cpp
  service.cpp
  settings.cpp
  signature.cpp
  store.cpp
  uploads.cpp)
target_include_directories(penstock_s3 PUBLIC
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:include>)
target_link_libraries(penstock_s3
  PUBLIC penstock_runtime
  PRIVATE CURL::libcurl pugixml::pugixml OpenSSL::SSL OpenSSL::Crypto $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>
          absl::strings absl::time)
# The runtime has only a weak reference, for which a linker takes nothing from a static library.
target_link_options(penstock_s3 INTERFACE -Wl,--undefined=penstock_object_store)
set_target_properties(penstock_s3 PROPERTIES EXPORT_NAME s3)
add_library(penstock::s3 ALIAS penstock_s3)
