penstock_test(rolled_test LABEL unit SOURCES encoders_test.cpp rolled_test.cpp
              LIBRARIES penstock::persist penstock::formats ${penstock_both_storages})
target_compile_definitions(rolled_test PRIVATE ROLLED_SAMPLE="${CMAKE_CURRENT_SOURCE_DIR}/format_1")

# A separate program, because it replaces system calls, and forks before it has a thread.
penstock_test(rolled_crashes_test LABEL sim SOURCES crashes_test.cpp disk_errors_test.cpp faulty_disk.cpp
              LIBRARIES penstock::persist penstock::formats ${penstock_both_storages})

if(EXISTS /dev/shm)  # so that they do not wait for a disk
  set_property(TEST rolled_test rolled_crashes_test APPEND PROPERTY ENVIRONMENT TMPDIR=/dev/shm)
endif()
