# The tiers of the tests, which README.md describes. A test without one of the labels extended, thorough, deploy and
# release belongs to the first tier, and the default target builds its programs.

# Each of these targets builds what the tests with its label need besides the default target.
add_custom_target(extended)
add_custom_target(thorough)
add_dependencies(thorough extended)

function(penstock_move_to label)
  cmake_parse_arguments(arg "" "" "TESTS;TARGETS" ${ARGN})
  set_property(TEST ${arg_TESTS} APPEND PROPERTY LABELS ${label})
  foreach(target IN LISTS arg_TARGETS)
    set_target_properties(${target} PROPERTIES EXCLUDE_FROM_ALL ON)
    add_dependencies(${label} ${target})
  endforeach()
endfunction()

# penstock_extended([TESTS ...] [TARGETS ...]) gives tests the label extended, and takes their programs out of the default
# target. Call it after set_tests_properties().
function(penstock_extended)
  penstock_move_to(extended ${ARGN})
endfunction()

# penstock_thorough([TESTS ...] [TARGETS ...]) does the same with the label thorough.
function(penstock_thorough)
  penstock_move_to(thorough ${ARGN})
endfunction()

function(penstock_extend_folder)
  get_directory_property(targets BUILDSYSTEM_TARGETS)
  penstock_extended(TARGETS ${targets})
  get_directory_property(tests TESTS)
  foreach(test IN LISTS tests)
    get_test_property(${test} LABELS labels)
    if(NOT labels MATCHES "thorough|engines")
      penstock_extended(TESTS ${test})
    endif()
  endforeach()
endfunction()

# Calls penstock_extended() for all programs of the current folder, and for its tests that are not in a later tier.
function(penstock_folder_is_extended)
  cmake_language(DEFER CALL penstock_extend_folder)
endfunction()
