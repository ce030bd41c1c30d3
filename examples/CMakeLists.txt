# Example programs, from a first stream to a cluster. The tests run all of them.

# penstock_example(NAME LIBRARY) builds example_NAME from NAME.cpp.
function(penstock_example name library)
  penstock_program(example_${name} ${name}.cpp)
  target_link_libraries(example_${name} PRIVATE ${library})
endfunction()

penstock_example(first_stream penstock::runtime)
penstock_example(own_node penstock::runtime)
penstock_example(virtual_time penstock::runtime)
if(TARGET penstock::persist)
  penstock_example(service penstock::persist)
endif()

# The five ways to run a stream.
penstock_example(event_loop penstock::runtime)
penstock_example(loop_thread penstock::runtime)
penstock_example(hand_loop penstock::runtime)

if(TARGET penstock::net)
  penstock_example(http_to_websocket penstock::net)
endif()

# The fifth way uses event loops that are not based on Asio. PACKAGE is the name for pkg-config.
find_package(PkgConfig)
function(penstock_foreign_example name package)
  if(PkgConfig_FOUND)
    pkg_check_modules(${name} QUIET IMPORTED_TARGET ${package})
  endif()
  if(TARGET PkgConfig::${name})
    penstock_example(${name} penstock::runtime)
    target_link_libraries(example_${name} PRIVATE PkgConfig::${name})
  else()
    message(STATUS "${package} not found: examples/${name}.cpp is not built")
  endif()
endfunction()
penstock_foreign_example(foreign_loop libuv)
penstock_foreign_example(glib_loop glib-2.0)
if(TARGET penstock::kafka)
  penstock_example(kafka_word_count penstock::kafka)
endif()

if(PENSTOCK_BUILD_CLUSTER)
  penstock_example(offloaded penstock::penstock)
  penstock_example(offloaded_async penstock::penstock)
  penstock_example(blur penstock::penstock)
  add_subdirectory(demo)
  add_subdirectory(plugin_node)
endif()
if(NOT PENSTOCK_BUILD_CLUSTER OR NOT TARGET penstock::formats)
  return()
endif()

# Five applications.
penstock_example(trips "penstock::penstock;penstock::formats")
if(TARGET penstock::persist)
  penstock_example(web_log "penstock::penstock;penstock::formats;penstock::persist")
  penstock_example(sales "penstock::penstock;penstock::formats;penstock::persist")
endif()
if(TARGET penstock::persist AND TARGET penstock::postgres)
  penstock_example(alerts "penstock::penstock;penstock::net;penstock::mqtt;penstock::postgres;penstock::persist")
endif()

find_path(OPENCV_INCLUDE_DIR opencv2/imgproc.hpp PATH_SUFFIXES opencv4)
find_library(OPENCV_CORE opencv_core)
find_library(OPENCV_IMGPROC opencv_imgproc)
find_path(EIGEN_INCLUDE_DIR Eigen/Core PATH_SUFFIXES eigen3)
if(OPENCV_INCLUDE_DIR AND OPENCV_CORE AND OPENCV_IMGPROC AND EIGEN_INCLUDE_DIR)
  add_library(penstock_image_libraries INTERFACE)
  target_include_directories(penstock_image_libraries SYSTEM INTERFACE ${OPENCV_INCLUDE_DIR} ${EIGEN_INCLUDE_DIR})
  target_link_libraries(penstock_image_libraries INTERFACE ${OPENCV_CORE} ${OPENCV_IMGPROC})
  penstock_example(images "penstock::penstock;penstock_image_libraries")
  target_compile_options(example_images PRIVATE -g1)  # so that a crash names its line
else()
  message(STATUS "OpenCV or Eigen not found: examples/images.cpp is not built")
endif()

# -DONNXRUNTIME_ROOT=FOLDER names an installation. tests/embed.sh makes one.
find_path(ONNXRUNTIME_INCLUDE_DIR onnxruntime_cxx_api.h HINTS ${ONNXRUNTIME_ROOT}/include
          PATH_SUFFIXES onnxruntime onnxruntime/core/session)
find_library(ONNXRUNTIME_LIBRARY onnxruntime HINTS ${ONNXRUNTIME_ROOT}/lib)
if(ONNXRUNTIME_INCLUDE_DIR AND ONNXRUNTIME_LIBRARY)
  penstock_program(example_embed embed/main.cpp)
  target_include_directories(example_embed SYSTEM PRIVATE ${ONNXRUNTIME_INCLUDE_DIR})
  target_link_libraries(example_embed PRIVATE penstock::penstock penstock::formats ${ONNXRUNTIME_LIBRARY})
else()
  message(STATUS "ONNX Runtime not found: examples/embed is not built")
endif()
