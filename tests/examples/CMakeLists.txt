# Runs every example program. five_ways_test.cpp is a part of runtime_test.
get_directory_property(examples DIRECTORY ${PROJECT_SOURCE_DIR}/examples BUILDSYSTEM_TARGETS)
list(REMOVE_ITEM examples penstock_image_libraries example_images)  # the second one has debug information
list(REMOVE_ITEM examples example_billing)  # so that the build of its image finds it in the compiler cache
foreach(example IN LISTS examples)
  penstock_compile_quickly(${example} program_header)
endforeach()
# Other tests that start an example depend on it.
foreach(example IN LISTS examples ITEMS example_billing example_images example_plugin_node plugin_node_shout)
  if(TARGET ${example})
    penstock_thorough(TARGETS ${example})
  endif()
endforeach()

function(penstock_examples_are_thorough)
  get_directory_property(tests TESTS)
  penstock_thorough(TESTS ${tests})
endfunction()
cmake_language(DEFER CALL penstock_examples_are_thorough)

# penstock_example_test(NAME PROGRAM ARGUMENTS...) runs the program with run_example.py, which gets the arguments. Does
# nothing if the program is not built.
function(penstock_example_test name program)
  if(NOT TARGET ${program})
    return()
  endif()
  penstock_add_test(NAME ${name}
                    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/run_example.py ${ARGN}
                            $<TARGET_FILE:${program}>)
  set_tests_properties(${name} PROPERTIES LABELS integration PROCESSORS 2)
  penstock_sanitized_test(${name})
endfunction()

set(ten "1|2|3|4|5|6|7|8|9|10")

penstock_example_test(example_first_stream_runs example_first_stream --expect "0|4|20|56|120")
penstock_example_test(example_hand_loop_runs example_hand_loop --expect "1|2|3")
penstock_example_test(example_own_node_runs example_own_node
                      --expect "cold 2|fine 3|hot 1|fine 1")
penstock_example_test(example_plugin_node_runs example_plugin_node --expect "HELLO!|AGAIN!|2 lines")
penstock_example_test(example_virtual_time_runs example_virtual_time --lines-within 10 --expect
  "ok      each hour has the mean of its readings|ok      hours without readings are skipped|\
ok      elements leave a rate limit at exact times|\
ok      after a pause, a rate limit passes the next element immediately")

if(TARGET example_service)
  penstock_add_test(NAME example_service_loses_no_line
                    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/service_test.py $<TARGET_FILE:example_service>)
  set_tests_properties(example_service_loses_no_line PROPERTIES LABELS integration)
  penstock_sanitized_test(example_service_loses_no_line)
endif()

penstock_example_test(example_http_to_websocket_runs example_http_to_websocket
                      --expect "total 1|total 21|total 321|total 4321")

# There are nine intervals of 50 ms between the first and the last number, so the output takes at least 0.45 s. A busy
# machine may need four times as long.
foreach(way IN ITEMS event_loop loop_thread)
  penstock_example_test(example_${way}_runs example_${way}
                        --expect ${ten} --takes 0.45 --lines-within 1.8)
endforeach()
penstock_example_test(example_foreign_loop_runs example_foreign_loop
                      --expect ${ten} --takes 0.45 --lines-within 1.8
                      --says "timer ticked ([0-9]+) times" 10)
penstock_example_test(example_glib_loop_runs example_glib_loop
                      --expect ${ten} --takes 0.45 --lines-within 1.8
                      --says "timer ticked ([0-9]+) times" 10)

# Without parallel workers, the output would take 1.8 s for ten increments of 200 ms, and 3.8 s for twenty. A blocked
# loop would have only about one heartbeat for each increment.
if(NOT PENSTOCK_BUILD_CLUSTER)
  return()
endif()
penstock_add_test(NAME example_blur_blurs_images
                  COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/blur_test.py $<TARGET_FILE:example_blur>)
set_tests_properties(example_blur_blurs_images PROPERTIES LABELS integration)
penstock_sanitized_test(example_blur_blurs_images)
foreach(application trips images web_log primes sales)
  if(TARGET example_${application})
    penstock_add_test(NAME example_${application}_runs
                      COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/applications_test.py ${application}
                              $<TARGET_FILE:example_${application}>)
    set_tests_properties(example_${application}_runs PROPERTIES LABELS integration)
    penstock_sanitized_test(example_${application}_runs)
  endif()
endforeach()
penstock_add_test(NAME example_render_gives_the_same_image
                  COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/render_test.py $<TARGET_FILE:example_render_before>
                          $<TARGET_FILE:example_render_after> $<TARGET_FILE:penstock-scheduler> $<TARGET_FILE:penstock-worker>)
set_tests_properties(example_render_gives_the_same_image PROPERTIES LABELS integration)
penstock_sanitized_test(example_render_gives_the_same_image)
if(TARGET example_shield)
  penstock_add_test(NAME example_shield_converges
                    COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/shield_test.py $<TARGET_FILE:example_shield>)
  set_tests_properties(example_shield_converges PROPERTIES LABELS integration)
  penstock_allow_silence(400 example_shield_converges)
  penstock_sanitized_test(example_shield_converges)
endif()
if(PENSTOCK_ARROW_PYTHON)  # it has NumPy
  foreach(mode local workers)
    penstock_add_test(NAME example_frames_equals_numpy_${mode}
                      COMMAND ${PENSTOCK_ARROW_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/frames_test.py $<TARGET_FILE:example_frames> ${mode})
    set_tests_properties(example_frames_equals_numpy_${mode} PROPERTIES LABELS integration)
    penstock_sanitized_test(example_frames_equals_numpy_${mode})
  endforeach()
endif()
if(TARGET example_backfill AND PENSTOCK_ARROW_PYTHON)
  penstock_add_test(NAME example_backfill_writes_each_row_once
                    COMMAND ${PENSTOCK_ARROW_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/backfill_test.py $<TARGET_FILE:example_backfill>)
  set_tests_properties(example_backfill_writes_each_row_once PROPERTIES LABELS integration COST 40)
  penstock_allow_silence(600 example_backfill_writes_each_row_once)
  penstock_sanitized_test(example_backfill_writes_each_row_once)
endif()
set(cluster --cluster $<TARGET_FILE:penstock-scheduler> $<TARGET_FILE:penstock-worker>)
penstock_example_test(example_offloaded_runs example_offloaded
                      --expect "${ten}|${ten}" --takes 0.9 --lines-within 3.6)
penstock_example_test(example_offloaded_runs_on_a_cluster example_offloaded ${cluster}
                      --expect "${ten}|${ten}" --takes 0.9 --lines-within 3.6)
penstock_example_test(example_offloaded_async_runs_on_a_cluster example_offloaded_async ${cluster}
                      --expect ${ten} --takes 0.45 --lines-within 1.7
                      --says "beat ([0-9]+) times" 30)
