# Streams, nodes, loops, and the encoding of values and functions. Does not use the network.
add_library(penstock_runtime_headers INTERFACE)
target_compile_features(penstock_runtime_headers INTERFACE cxx_std_20)  # also for programs that link it
target_include_directories(penstock_runtime_headers INTERFACE
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:include>)

penstock_public_library(penstock_asio asio.cpp)
target_link_libraries(penstock_asio PUBLIC penstock_asio_headers)

penstock_public_library(penstock_runtime
  async_call.cpp
  attempts.cpp
  batch_tokens.cpp
  change_watch.cpp
  child_process.cpp
  coroutine.cpp
  coroutine_source.cpp
  cycles.cpp
  decoder.cpp
  decoupled.cpp
  delivery.cpp
  description.cpp
  downstreams.cpp
  elf_symbols.cpp
  emit_lines.cpp
  error_log.cpp
  filenames.cpp
  followed_file.cpp
  fork.cpp
  from_process.cpp
  from_textfile.cpp
  function_codec.cpp
  function_name.cpp
  graph.cpp
  graph_report.cpp
  group_guard.cpp
  interval.cpp
  join.cpp
  join_wait.cpp
  line_reader.cpp
  line_splitter.cpp
  log.cpp
  loop.cpp
  loop_domain.cpp
  module.cpp
  name_finder.cpp
  node.cpp
  node_life.cpp
  node_meter.cpp
  payload.cpp
  picture.cpp
  progress.cpp
  readable.cpp
  reconnect.cpp
  rotated_files.cpp
  rotations.cpp
  shape.cpp
  size.cpp
  sliding_aggregate.cpp
  sorted_window.cpp
  stream.cpp
  tail.cpp
  task_registry.cpp
  text_decoder.cpp
  text_file.cpp
  shared_values.cpp
  stack.cpp
  this_task.cpp
  timers.cpp
  token.cpp
  utf8.cpp
  virtual_loop.cpp
  waiter.cpp
  window_tokens.cpp)
target_link_libraries(penstock_runtime PUBLIC
  penstock_runtime_headers penstock_asio absl::status absl::statusor absl::any_invocable
  absl::function_ref ${CMAKE_DL_LIBS})
# A task is identified by the build-id of its module.
target_link_options(penstock_runtime PUBLIC LINKER:--build-id)

add_library(penstock::runtime ALIAS penstock_runtime)
add_library(penstock::penstock_asio ALIAS penstock_asio)

# penstock_precompiled(NAME LIBRARY HEADER) defines penstock::NAME. It is LIBRARY with a precompiled header, for programs
# with many source files.
function(penstock_precompiled name library header)
  add_library(penstock_${name} INTERFACE)
  target_link_libraries(penstock_${name} INTERFACE ${library})
  target_precompile_headers(penstock_${name} INTERFACE ${header})
  set_target_properties(penstock_${name} PROPERTIES EXPORT_NAME ${name})
  add_library(penstock::${name} ALIAS penstock_${name})
endfunction()
penstock_precompiled(runtime_pch penstock_runtime <penstock/runtime.hpp>)

add_subdirectory(connectors)  # separate libraries on top of this one, which use the network
