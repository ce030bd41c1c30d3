# Programs that must not compile, and the errors that they must cause. See check.sh.
set(compile_fail_cases
  abstract_argument
  abstract_extra_argument
  accumulate_fraction
  accumulate_fraction_returns_state
  accumulate_fraction_without_start
  accumulate_no_pair
  accumulate_no_start
  accumulate_other_type
  accumulate_result
  accumulate_void
  accumulate_wider
  attach_other_type
  awaitable_result
  base_class
  capture_in_call
  capture_pointer
  capture_reference
  capture_string
  capture_this
  client_include
  combine_latest_move_only
  control
  copied_fields
  csv_nested
  distributed_accumulate_fraction
  distributed_buffer_loop
  distributed_connect
  distributed_filter
  distributed_flatten
  distributed_map_async
  distributed_on_error
  distributed_partition_map
  distributed_pluck
  distributed_scatter
  distributed_sink
  distributed_sink_to_vector
  distributed_interval_join
  distributed_keyed_process
  distributed_union_type
  distributed_window
  distributed_zip_local
  event_time_include
  event_time_number
  filter_no_predicate
  flatten_no_range
  foreign_type
  from_coroutine_body
  further_members
  inherited_fields
  join_narrowing_key
  join_other_type
  json_pointer
  key_not_callable
  key_not_copyable
  key_with_view
  key_without_hash
  keyed_accumulate_fraction
  keyed_accumulate_function
  keyed_process_copies_state
  keyed_process_no_output
  keyed_process_timers
  listed_bit_field
  states_of_types
  loose_enum
  map_async_no_awaitable
  map_of_parts
  map_void
  mutable_lambda
  nested_no_serialiser
  no_default_constructor
  no_serialiser
  no_serialiser_result
  output_extra_argument
  output_parameter
  overloaded_function
  overloaded_projection
  own_join_receive
  own_node_flush
  own_node_receive
  own_sink_send
  partial_with_reference
  partition_time
  pluck_no_part
  pluck_no_tuple
  pluck_too_far
  projection_move_only
  projection_with_span
  raw_pointer
  reference_member
  refused_in_the_middle
  reduce_fraction
  reduce_one_sided
  remove_no_predicate
  scatter_include
  sink_no_function
  sink_wrong_argument
  sliding_window_move_only
  span
  starmap_arguments
  starmap_no_tuple
  state_with_view
  std_function
  stream_of_references
  string_view
  submit_overloaded
  template_key
  textfile_no_text
  time_no_unit
  too_many_fields
  trusted_string
  union_other_type
  union_type
  weak_pointer
  window_aggregate
  window_key
  window_mean_of_words
  window_median_of_words
  window_projection
  wrong_argument
  wrong_call_argument
  wrong_extra_argument)
set(compile_fail_flags -std=c++20 -DASIO_STANDALONE -DASIO_SEPARATE_COMPILATION -I${PROJECT_SOURCE_DIR}/runtime/include
    -I${PROJECT_SOURCE_DIR}/client/include -I${PROJECT_SOURCE_DIR}/runtime/formats/include)
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  list(APPEND compile_fail_flags -DASIO_HAS_CO_AWAIT)
else()
  list(APPEND compile_fail_cases capture_with_constructor)  # clang can check such a capture for pointers
endif()

# Precompiled versions of the headers that most cases include. With them, g++ needs one second for a case instead of
# four. It uses them only for the first #include of a file.
set(compiled_headers)
foreach(header runtime/include/penstock/runtime.hpp client/include/penstock/penstock.hpp
               runtime/include/penstock/task.hpp)
  get_filename_component(name ${header} NAME)
  set(compiled ${CMAKE_CURRENT_BINARY_DIR}/compiled/penstock/${name}.gch)
  add_custom_command(OUTPUT ${compiled}
    COMMAND ${CMAKE_COMMAND} -E make_directory ${CMAKE_CURRENT_BINARY_DIR}/compiled/penstock
    COMMAND ${CMAKE_CXX_COMPILER} ${compile_fail_flags} -w -MD -MF ${compiled}.d -MT ${compiled}
            -x c++-header ${PROJECT_SOURCE_DIR}/${header} -o ${compiled}
    DEPENDS ${PROJECT_SOURCE_DIR}/${header} DEPFILE ${compiled}.d VERBATIM)
  list(APPEND compiled_headers ${compiled})
endforeach()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND NOT PENSTOCK_SANITIZE)
  add_custom_target(compile_fail_headers DEPENDS ${compiled_headers})
  add_dependencies(thorough compile_fail_headers)
endif()

foreach(case IN LISTS compile_fail_cases)
  penstock_add_test(NAME compile_fail_${case}
                    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check.sh ${CMAKE_CXX_COMPILER}
                            -I${CMAKE_CURRENT_BINARY_DIR}/compiled ${compile_fail_flags}
                            ${CMAKE_CURRENT_SOURCE_DIR}/${case}.cpp)
  set_tests_properties(compile_fail_${case} PROPERTIES LABELS thorough PROCESSORS 2)
endforeach()
