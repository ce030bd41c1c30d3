# Tests the images and the Compose file with the Docker engine of this machine. Skipped without one.
set(deploy_test ${PROJECT_SOURCE_DIR}/tests/integration/deploy_test.sh)
penstock_add_test(NAME deploy_base COMMAND ${deploy_test} --base)
set_tests_properties(deploy_base PROPERTIES
  LABELS deploy SKIP_RETURN_CODE 77 COST 100 FIXTURES_SETUP deploy_base)
penstock_allow_silence(1900 deploy_base)
penstock_add_test(NAME deploy_test COMMAND ${deploy_test})
penstock_add_test(NAME packages
                  COMMAND ${PROJECT_SOURCE_DIR}/tests/deploy/packages_test.sh ${PROJECT_BINARY_DIR} ${PROJECT_SOURCE_DIR}
                          ${PROJECT_BINARY_DIR}/packages_test penstock-test-base:bookworm)
set_tests_properties(packages PROPERTIES
  LABELS release SKIP_RETURN_CODE 77 PROCESSORS 2 COST 60 FIXTURES_REQUIRED deploy_base)
penstock_allow_silence(600 packages)
set_tests_properties(deploy_test PROPERTIES
  LABELS deploy SKIP_RETURN_CODE 77 PROCESSORS 2 COST 100 FIXTURES_REQUIRED deploy_base FIXTURES_SETUP images)
penstock_allow_silence(1500 deploy_test)
penstock_add_test(NAME deploy_standby COMMAND Python3::Interpreter ${PROJECT_SOURCE_DIR}/tests/deploy/standby_test.py)
set_tests_properties(deploy_standby PROPERTIES LABELS deploy SKIP_RETURN_CODE 77 FIXTURES_REQUIRED images)
penstock_allow_silence(600 deploy_standby)
if(TARGET example_sales)
  penstock_add_test(NAME deploy_compose
                    COMMAND Python3::Interpreter ${PROJECT_SOURCE_DIR}/tests/deploy/compose_test.py ${PROJECT_BINARY_DIR})
  set_tests_properties(deploy_compose PROPERTIES LABELS deploy SKIP_RETURN_CODE 77 COST 100 FIXTURES_REQUIRED images)
  penstock_allow_silence(1500 deploy_compose)
endif()

# BuildKit halves the time of these tests. Debian's Docker 20 has it, but does not use it by default, and a newer client in
# another folder may lack its plugin.
execute_process(COMMAND /usr/bin/docker --version OUTPUT_VARIABLE docker_version ERROR_QUIET)
foreach(test deploy_base deploy_test deploy_compose)
  if(TEST ${test} AND docker_version MATCHES "^Docker version 20\\.")
    set_property(TEST ${test} APPEND PROPERTY ENVIRONMENT_MODIFICATION DOCKER_BUILDKIT=set:1 PATH=path_list_prepend:/usr/bin)
  endif()
endforeach()
