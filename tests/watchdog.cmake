# The time limit of the tests, which watchdog.py explains. No test has the property TIMEOUT, because a slow machine
# would exceed it.
set(penstock_slowdown 1)
if(PENSTOCK_SANITIZE OR CMAKE_CXX_FLAGS_DEBUG MATCHES "--coverage")
  set(penstock_slowdown 6)
endif()

# penstock_add_test(NAME name COMMAND program arguments... [CONFIGURATIONS ...]) is add_test() for a test that fails if it
# makes no progress. The program may be a target.
function(penstock_add_test)
  cmake_parse_arguments(PARSE_ARGV 0 arg "" NAME COMMAND)
  list(POP_FRONT arg_COMMAND program)
  if(TARGET ${program})
    set(program $<TARGET_FILE:${program}>)
  endif()
  add_test(NAME ${arg_NAME}
           COMMAND Python3::Interpreter -I -S ${PROJECT_SOURCE_DIR}/tests/watchdog.py ${penstock_slowdown} ${program} ${arg_COMMAND})
endfunction()

# penstock_allow_silence(SECONDS TESTS...) is for tests that need more than five minutes from one report of progress to the next.
function(penstock_allow_silence seconds)
  set_property(TEST ${ARGN} APPEND PROPERTY ENVIRONMENT_MODIFICATION PENSTOCK_TEST_SILENCE=set:${seconds})
endfunction()
