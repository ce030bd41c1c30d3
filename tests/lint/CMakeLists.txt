set(checks exempt ruff shellcheck eslint mypy tsc)
if(PENSTOCK_BUILD_CLUSTER)  # most sources need its generated headers
  list(APPEND checks clang_tidy)
endif()
foreach(check ${checks})
  penstock_add_test(NAME lint_${check} COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/lint.py ${check}
                                               --build ${PROJECT_BINARY_DIR})
  set_tests_properties(lint_${check} PROPERTIES LABELS lint SKIP_RETURN_CODE 77)
endforeach()
if(PENSTOCK_BUILD_CLUSTER)
  penstock_thorough(TESTS lint_clang_tidy)
  set_tests_properties(lint_clang_tidy PROPERTIES PROCESSORS 2 COST 100)
  penstock_allow_silence(2400 lint_clang_tidy)
endif()

penstock_add_test(NAME lint_planted_faults COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/lint_test.py)
set_tests_properties(lint_planted_faults PROPERTIES LABELS "lint;release" SKIP_RETURN_CODE 77)
penstock_allow_silence(600 lint_planted_faults)
