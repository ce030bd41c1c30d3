# Spellings that a released version accepted. tests/released.sh tries whole releases.
penstock_test(released_test LABEL unit EACH_ALONE SOURCES spellings_test.cpp LIBRARIES penstock::penstock)

# These depend on their includes, so they have no precompiled header.
foreach(name future_header task_header own_asio small_start)
  penstock_program(released_${name} ${name}.cpp)
  target_compile_options(released_${name} PRIVATE -O0)
  target_link_libraries(released_${name} PRIVATE penstock::penstock)
  add_test(NAME released_${name} COMMAND released_${name})
  set_tests_properties(released_${name} PROPERTIES LABELS unit)
  add_dependencies(unit_tests released_${name})
endforeach()
target_compile_options(released_small_start PRIVATE -w)
